# shellcheck shell=bash disable=SC2034,SC2154,SC2046 # variables are shared with reader.sh and the pages
# A recipe for each page of the manual that has commands: what the reader has before, what the
# reader fills in, and which commands cannot run in a test. reader.sh explains the words.

containers='needs Docker: make compose-test'
kubernetes='needs Kubernetes and a registry; make kubernetes-test runs the pods of the chart'
packages='changes the system: make packages-test'

page:README() {
	leave 'make run' 'builds, and starts hangar server on fixed ports'
	leave 'make test' 'CI runs it first'
	leave 'make images' "$containers"
	leave 'make up' "$containers"
	leave docker "$containers"
}

page:guide/add-disk() {
	HANGAR_DISKS=$HOME/mnt/a,$HOME/mnt/b start photos
	s3 PUT photos/cat.jpg 'a cat'
	repeat status '/mnt/'{a,b,c}' +local +ok .*B$' 'each object on 2 disks'
	after 'disk copies'
	holds photos/cat.jpg 'a cat'
}

page:guide/add-machine() {
	varies 2uV44A attic home office
	leave docker "$containers"
	long 'machines join' || return 0
	start photos
	s3 PUT photos/cat.jpg 'a cat'
	photo photos/beach.jpg
	after invite
	fill hangar1-2uV44A… "$(invitation <~/printed) --zone attic"
	machine attic
	after 'hangar join'
	machine home
	join home office "$(hangar invite | invitation)"
	confirm 'apply --wait'
	repeat 'hangar status' 'Any one machine may fail'
	holds photos/cat.jpg 'a cat'
}

page:guide/addresses() {
	varies attic home
	start photos
	s3 PUT photos/cat.jpg 'a cat'
	second_machine
	stop attic
	stop home

	# Both machines get new ports.
	unset 'machines[attic]' 'machines[home]'
	machine home
	hangar server --data "$data"
	fill 192.168.2.10:3901 "$HANGAR_CLUSTER_ADDR"
	machine attic
	after PEERS
	await hangar health
	repeat status 'local +up .*%' 'attic +here .*%' 'No machine may fail'
	holds photos/cat.jpg 'a cat'
}

page:guide/admin-api() {
	start
	after admin-token
	fill SECRET "$(sed -n 's/^Secret *//p' ~/printed)"
	after python3
	read -r AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY <~/printed
	s3 PUT customer-42/cat.jpg 'a cat'
}

page:guide/applications() {
	leave proxmox-backup-manager 'needs Proxmox Backup Server'
	leave 'velero install' 'needs Kubernetes'
	start
	fill https://s3.example.org "http://$HANGAR_S3_ADDR"
	mkdir -p ~/srv/immich
	echo 'a cat' >~/srv/immich/cat.jpg
	after 'bucket set mastodon'

	# Mastodon publishes media and hides it again. Nobody lists the bucket.
	eval "$(hangar key env mastodon)"
	local media=http://$HANGAR_S3_ADDR/mastodon
	s3 PUT mastodon/cat.jpg 'a cat' -H 'X-Amz-Acl: public-read'
	curl -si -H 'Origin: https://social.example.org' "$media/cat.jpg" >~/printed
	prints 'Access-Control-Allow-Origin: *'
	forbidden "$media"
	s3 PUT 'mastodon/cat.jpg?acl=' '' -H 'X-Amz-Acl: private'
	forbidden "$media/cat.jpg"
}

page:guide/apply() { start; }

page:guide/audit() {
	HANGAR_AUDIT_REQUESTS=writes start photos logs
	s3 PUT photos/2026/cat.jpg 'a cat'
	s3 PUT photos/2026/dog.jpg 'a dog'
	s3 DELETE photos/2026/cat.jpg
	after set-quotas
	stop # writes the logs and the usage
	start
	repeat 'hangar audit' maxBytes
	repeat --requests DeleteObject
	repeat 'hangar usage' '^photos .* B +[0-9]+$'
	fill '--since 2027-01-01 --until 2027-02-01' '--since 30d' # a month of which usage is kept
}

page:guide/background() {
	leave hdparm 'needs a disk that spins'
	leave inotifywait 'ends only by Ctrl-C'
	start
	repeat 'worker list' 'idle +scrub .*from now'
	fill 8f3a "$(node blocks)"
}

page:guide/backup() {
	machine other
	start my-backups
	fill https://s3.example.org "http://$HANGAR_S3_ADDR"
	fill ACCESS-KEY "$AWS_ACCESS_KEY_ID"
	fill SECRET-KEY "$AWS_SECRET_ACCESS_KEY"
	machine drill
	fill 127.0.0.1:4900 "$HANGAR_S3_ADDR"
	fill 127.0.0.1:4903 "$HANGAR_ADMIN_ADDR"
	machine home
	start photos
	s3 PUT photos/hello.txt 'Hello, Hangar'
	photo photos/beach.jpg
	# The service and its user are this test's server and user.
	mkdir -p ~/home/etc/hangar
	fill '-o hangar' ''
	fill '-g hangar' ''
	fill 'chown hangar' "chown $UID"
	systemctl() {
		stop
		HANGAR_BACKUP_DESTINATIONS_FILE=$(cut -d= -f2 ~/home/etc/hangar/hangar.env) start
		hangar backup offsite
	}
	varies attic s3.example.org
	repeat status '^usb .* ok .*:00 ' '^offsite .* ok .*:00 '
	prints 'hangar backup usb'
	fill "$HOME/drill/etc" "$HOME/home/etc"
	before 'server --data ./drill'
	stop
	terminal drill
	after 'hello.txt -'
	prints 'Hello, Hangar'
}

page:guide/browser-uploads() { start photos; }

page:guide/clients() {
	leave s3fs 'needs FUSE'
	terminal home
	hangar server --data ./data
	mkdir photos documents
	echo 'a cat' >photos/cat.jpg
	echo 'a letter' >documents/letter
}

page:guide/compose() {
	leave_all "$containers"
	compared_by 'make compose-quick' 'make up' 'docker compose exec -T cli hangar key env default' \
		'aws --endpoint-url https://127.0.0.1:3900 s3 '{'mb s3://photos','cp hello.txt s3://photos/','cp s3://photos/hello.txt -'}
}

page:guide/compose-changes() {
	leave_all "$containers"
	compared_by 'make compose-quick' 'make up SCALE=3'
}

page:guide/console() { start; }

page:guide/delete-bucket() {
	start photos
	s3 PUT photos/cat.jpg 'a cat'
	hangar bucket set photos --history 30d
	s3 PUT photos/cat.jpg 'another cat'
	confirm 'bucket delete'
	after 'bucket delete'
	[ "$(hangar --json bucket list | json 'len(j)')" = 0 ] || fail 'the bucket is still listed'
}

page:guide/encrypt() {
	varies /home/ada K2P6HJZI-55QFH24M
	repeat 'seal status' 'Secrets +encrypted$' 'Access +signed$' 'Old data +encrypted$'
}

page:guide/events() {
	export HANGAR_DEFAULT_ACCESS_KEY=$AWS_ACCESS_KEY_ID HANGAR_DEFAULT_SECRET_KEY=$AWS_SECRET_ACCESS_KEY HANGAR_DEFAULT_BUCKET=photos
	fill https://example.org "$WEBHOOK"
	confirm 'events drop'
}

page:guide/expire() {
	varies 'Sun, 31 Jan'
	start photos
	s3 PUT photos/logs/app.log started
}

page:guide/first-file() {
	leave 'make build' 'has made the programs of this test'
	leave 'sudo install' 'changes the system'
	terminal home
	after 'hello.txt -'
	prints 'Hello, Hangar'
}

page:guide/full-disk() {
	start photos
	photo photos/exports/2025.zip
	s3 PUT photos/cat.jpg 'a cat'
	stop
	with_full_disk start
	repeat status 'refuses writes: storage full'
	holds photos/cat.jpg 'a cat'
}

page:guide/garage() {
	long 'starts Garage' || return 0
	machine old
	start_garage
	fill garage:3900 "$HANGAR_S3_ADDR"
	fill garage:3903 "$HANGAR_ADMIN_ADDR"
	fill garage:3904 "$HANGAR_K2V_ADDR"
	fill '=TOKEN' "=$HANGAR_ADMIN_TOKEN"
	s3 PUT photos/cat.jpg 'a cat'
	terminal home
	hangar server --data ./data
	after 'hangar import'
	(machine old && s3 PUT photos/dog.jpg 'a dog')
	after --delete
	holds photos/cat.jpg 'a cat'
	holds photos/dog.jpg 'a dog'
}

page:guide/garage-replace() {
	machine home
	unset HANGAR_ADMIN_ENDPOINT # the commands must find the server through garage.toml and --data
	cat >garage.toml <<-END
		metadata_dir = "meta"
		data_dir = "data"
		replication_factor = 1
		rpc_secret = "$(openssl rand -hex 32)"
		rpc_bind_addr = "$HANGAR_CLUSTER_ADDR"
		s3_api = { s3_region = "garage", api_bind_addr = "$HANGAR_S3_ADDR" }
	END
}

page:guide/https() { terminal home; }

page:guide/import() {
	machine old
	start photos
	s3 PUT photos/cat.jpg 'a cat'
	old=http://$HANGAR_S3_ADDR
	fill minioadmin "$AWS_ACCESS_KEY_ID"
	fill KEY=… "KEY=$AWS_SECRET_ACCESS_KEY"
	machine home
	hangar server --data "$data"
	fill http://old:9000 "$old --s3 http://$HANGAR_S3_ADDR" # which is not at the usual port
	hangar key create phone
	after 'bucket allow'
	(machine old && s3 PUT photos/dog.jpg 'a dog')
}

page:guide/install() {
	leave_all "$packages" 'sudo hangar' 'aws ' HANGAR_DEFAULT 'hangar dev' 'docker logs' 'docker exec'
	local command
	for command in 'docker load' 'docker run' 'docker stop' 'docker compose' hangar-compose- 'helm install'; do
		leave "$command" 'needs Docker and a registry: make publish-test'
	done
	hangar server --data "$data"
	echo 'a cat' >cat.jpg

	# The image's command runs without a container.
	before 'docker logs'
	machine container
	hangar server --data "$data"
	fill 'docker logs hangar' 'cat ~/container.log'
	fill 'docker exec hangar hangar' "hangar --data $data"

	before HANGAR_DEFAULT
	machine preset
	after HANGAR_DEFAULT
	AWS_ACCESS_KEY_ID=GKmyaccesskey AWS_SECRET_ACCESS_KEY=mysecretmysecret s3 PUT photos/cat.jpg 'a cat'
	machine dev
}

page:guide/keys() {
	start
	confirm 'key delete'
}

page:guide/kubernetes() { compared_by 'make kubernetes-test'; }

page:guide/kubernetes-changes() { compared_by 'make kubernetes-test'; }

page:guide/layout() {
	long 'a cluster changes its layout several times' || return 0
	meta() { storage_node meta; }
	blocks() { storage_node blocks; }
	confirm 'layout apply'
	cluster --meta 3 --blocks 3 --replication-factor 1
	s3 PUT photos/cat.jpg 'a cat'
	hangar --json status | json "*[n['id'] for n in j['nodes'] if n['service'] == 'blocks']" >ids
	for id in $(<ids); do hangar layout assign "$id" --capacity 2T; done
	hangar layout apply --yes --wait
	fill nats://10.0.0.1:4222 "$(json 'j["nats"]' <"$data/cluster.json")"
	fill :3906 "$HANGAR_CLUSTER_ADDR"
	after 'blocks'
	fill META "$(await unassigned meta)"
	new=$(await unassigned blocks)
	fill BLOCKS "$new"
	before 'layout abort'
	stop blocks KILL
	# An equal share leaves partitions for the next change to move to this node.
	share=$(hangar --json status | json "max(n['role']['capacity'] for n in j['nodes'] if n['service'] == 'blocks' and n['id'] != '$new')")
	hangar layout assign "$new" --zone attic --capacity "$share"
	hangar layout apply --yes # waits for the dead node
	repeat history current
	holds photos/cat.jpg 'a cat'
}

page:guide/minio() {
	long 'starts MinIO' || return 0
	terminal home
	start_minio ~/data
	stop
	fill '--console-address :9001' "--address $HANGAR_S3_ADDR --console-address $HANGAR_ADMIN_ADDR"
	confirm 'minio cleanup'
	after 'minio cleanup'
	holds photos/cat.jpg 'a cat'
}

page:guide/minio-drives() {
	long 'starts MinIO' || return 0
	leave /mnt/disk 'needs several drives: TestImportDrives'
	machine old
	start_minio ~/srv/minio
	mc alias set old "http://$HANGAR_S3_ADDR" "$MINIO_ROOT_USER" "$MINIO_ROOT_PASSWORD"
	mc admin user add old phone secret-of-the-phone
	mc admin policy attach old readwrite --user phone
	stop
	fill USERNAME "$MINIO_ROOT_USER"
	fill PASSPHRASE "$MINIO_ROOT_PASSWORD"
	terminal home
	hangar server --data ./data
	after 'key list'
	AWS_ACCESS_KEY_ID=phone AWS_SECRET_ACCESS_KEY=secret-of-the-phone holds photos/cat.jpg 'a cat'
}

page:guide/minio-replication() {
	long 'starts MinIO' || return 0
	machine old
	start_minio ~/srv/minio
	s3 PUT 'photos?versioning=' '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>'
	fill https://minio.example.org "http://$HANGAR_S3_ADDR"
	fill USER "$MINIO_ROOT_USER"
	fill PASSWORD "$MINIO_ROOT_PASSWORD"
	terminal home
	HANGAR_S3_MINIO_HEALTH=true with_key hangar server --data ./data
	fill 'https://hangar.example.org KEY SECRET' "http://$HANGAR_S3_ADDR $AWS_ACCESS_KEY_ID $AWS_SECRET_ACCESS_KEY"
	fill https://KEY:SECRET@hangar.example.org "http://$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY@$HANGAR_S3_ADDR"
	after 'replicate rm'
	holds photos/cat.jpg 'a cat'
}

page:guide/monitor() {
	varies https://example.org nas /home/ada
	fill https://example.org "$WEBHOOK"
	export HANGAR_BACKUP_TO=$HOME/mnt/usb/hangar # does not exist
	repeat status backup-failed 'shared with'
}

page:guide/move() {
	varies nas
	leave chown 'needs the user of the package'
	systemctl() { if [ "$1" = disable ]; then stop; else hangar server --data "$data"; fi; }
	start photos
	s3 PUT photos/cat.jpg 'a cat'
	photo photos/beach.jpg
	after 'cp -a'
	machine new
	repeat status 'shared with'
	holds photos/cat.jpg 'a cat'

	after 'backup /mnt'
	machine cluster
	hangar server --data "$data"
	fill TOKEN "$HANGAR_ADMIN_TOKEN"
	after 'restore /mnt'
	holds photos/cat.jpg 'a cat'
}

page:guide/nas() {
	# The container is this test's server, with the settings of the page.
	docker() { cat ~/home.log; }
	HANGAR_TLS_LOCAL=true HANGAR_TLS_LOCAL_NAMES=nas.lan hangar server --data "$data"
	hangar health "http://$HANGAR_ADMIN_ADDR/health" # the image's health check
	cp "$data/tls/ca.crt" .
	fill --cacert "--noproxy nas.lan --connect-to ::$HANGAR_ADMIN_ADDR --cacert"
	repeat curl 'fully operational'
}

page:guide/object-lock() {
	start
	echo 'a database' >db.dump
	fails delete-object
}

page:guide/plan() { start; }

page:guide/recovery() {
	varies nas
	export HANGAR_DISKS=$HOME/mnt/a,$HOME/mnt/b,$HOME/mnt/c
	start photos
	after 'hangar recover'

	# The survivor misses a write, and then the other two disks fail.
	mkdir ~/unplugged
	stop
	mv ~/mnt/a ~/unplugged
	start
	s3 PUT photos/cat.jpg 'a cat'
	stop
	mv ~/unplugged/a ~/mnt
	mv ~/mnt/{b,c} ~/unplugged
	start
	repeat status no-quorum '/mnt/a +local +(ok|syncing)'
	tee ~/mnt/{b,c} </dev/null # a free path would count as a new disk
	incomplete 'hangar recover'
	if s3 GET photos/cat.jpg; then fail 'the survivor has not missed the write'; fi

	rm ~/mnt/{b,c}
	mv ~/unplugged/{b,c} ~/mnt
	after 'hangar recover'
	holds photos/cat.jpg 'a cat'
	after --accept-loss
	stop

	# Two objects of a single server are corrupt, and the backup has one of them.
	unset HANGAR_DISKS
	machine single
	start photos
	photo photos/beach.jpg
	hangar backup ~/mnt/usb/hangar --new
	photo photos/new.jpg
	stop
	corrupt 'some pixels'
	start
	repeat 'hangar status' 'object versions \(2\)'
	confirm 'lost --delete'
	after 'lost --delete'
	s3 GET photos/beach.jpg >beach.jpg
}

page:guide/remove-machine() {
	varies attic cellar garden office
	long 'machines join and leave, which takes minutes' || return 0
	confirm 'machine remove attic'
	confirm 'recover --lost attic'

	homes four attic office cellar
	after 'machine remove attic'

	homes second attic office
	after '--copies 2'
	after 'machine remove attic'

	homes third attic office cellar
	stop third-attic KILL
	await offline attic
	after --lost

	homes fourth attic office
	stop fourth-attic KILL
	await offline attic
	incomplete 'recover --lost attic'
	join fourth cellar "$(hangar invite | invitation)"
	confirm 'hangar recover'
	after 'hangar recover'
	prints '3 for blocks and 3 for metadata'
	holds photos/cat.jpg 'a cat'

	machine fifth-attic
	HANGAR_ZONE=attic start photos
	s3 PUT photos/cat.jpg 'a cat'
	line=$(hangar invite | invitation)
	machine fifth
	hangar join "$line" --data "$data" --zone home
	hangar layout config --copies 2
	hangar layout apply --yes --wait
	stop fifth-attic KILL
	await offline attic
	after --lost
	holds photos/cat.jpg 'a cat'
}

page:guide/rename() {
	start photos
	s3 PUT photos/cat.jpg 'a cat'
	s3 PUT photos/new/dog.jpg 'a dog'
	after unalias
	holds pictures/tom.jpg 'a cat'
	holds pictures/2027/dog.jpg 'a dog'
}

page:guide/replace-disk() {
	varies nas
	HANGAR_DISKS=$HOME/mnt/a,$HOME/mnt/b,$HOME/mnt/c start photos
	s3 PUT photos/cat.jpg 'a cat'
	stop
	mv ~/mnt/b ~/dead
	mkdir ~/mnt/b
	start
	repeat status '/mnt/b: .* If it is lost' '/mnt/'{a,c}' +local +(ok|syncing)'
	confirm 'hangar recover'
	confirm 'disk remove'
	after 'hangar recover'
	[ -d ~/mnt/b/blocks ] || fail 'the new disk is not in use'
	after 'disk remove'
	holds photos/cat.jpg 'a cat'
}

page:guide/replicate() {
	varies https://s3.example.org
	machine other
	start
	after 'bucket allow'
	hangar --json key info replicator --show-secret >key.json
	fill https://s3.example.org "http://$HANGAR_S3_ADDR"
	fill ID=… "ID=$(json 'j["accessKeyId"]' <key.json)"
	fill KEY=… "KEY=$(json 'j["secretAccessKey"]' <key.json)"
	hangar bucket allow photos default --read
	machine home
	start photos
	s3 PUT photos/cat.jpg 'a cat'
	after 'replicate add'
	(machine other && await s3 GET photos/cat.jpg)
	repeat status 'current +- +- +0 .*(now|ago)'
}

page:guide/restore() {
	start photos
	s3 PUT photos/a.jpg 'a cat'
	s3 PUT photos/holidays/b.jpg 'a beach'
	photo photos/holidays/c.jpg
	hangar backup ~/mnt/usb/hangar --new
	stop
	machine new
	hangar server --data "$data"
	fill GKb9af1b6c665bb6703ee3cf59 "$(hangar --json key list | json 'j[0]["id"]')"
	confirm 'key delete'
	after 'key delete'
	hangar key env default | grep "$AWS_ACCESS_KEY_ID"
	holds photos/a.jpg 'a cat'
	s3 DELETE photos/holidays/b.jpg
	fill '--as-of 2d' '--as-of 2099-01-31' # the backup is new
	fill 2027-01-31 2099-01-31
	after holidays/
	holds photos/holidays/b.jpg 'a beach'
	s3 PUT photos/a.jpg 'a mistake'
	after --overwrite
	holds photos/a.jpg 'a cat'
}

page:guide/restore-metadata() {
	varies nas
	systemctl() { "$1"; }
	HANGAR_META_SNAPSHOT_DIR=$HOME/mnt/usb/snapshots start photos
	photo photos/beach.jpg
	hangar backup ~/mnt/usb/hangar --new
	s3 PUT photos/cat.jpg 'a cat'
	hangar meta snapshot
	stop
	rm -r "$data/meta"
	start
	repeat status 'belonged to node'
	fill 586ca439981c394444591ce1961d9886 "$(sed -En 's/.*belonged to node (\w+).*/\1/p' ~/printed)"
	after 'restore /mnt'
	prints ' 0 B copied'
	s3 GET photos/beach.jpg >beach.jpg

	stop
	rm -r "$data/meta"
	local snapshots=("$HOME"/mnt/usb/snapshots/2*)
	fill 20261231T145851.024Z "${snapshots[-1]##*/}"
	after 'systemctl start'
	holds photos/cat.jpg 'a cat'

	after 'systemctl stop'
	rm -r "$data/nats"
	confirm 'control restore'
	after 'systemctl start'
	holds photos/cat.jpg 'a cat'
}

page:guide/several-disks() {
	start photos
	s3 PUT photos/cat.jpg 'a cat'
	stop
	after --disks
	hangar disk copies 2 # waits for the conversion
	repeat status '/mnt/'{a,b,c}' +local +ok .*B$' 'each object on 2 disks'
	holds photos/cat.jpg 'a cat'
}

page:guide/share() {
	start photos media
	s3 PUT photos/cat.jpg 'a cat'
	echo 'a cat' >cat.jpg
	after presign
	curl -sS "$(grep ^http ~/printed)" | grep 'a cat'
	after copy.jpg
	grep 'a cat' copy.jpg
	forbidden "http://$HANGAR_S3_ADDR/shared"
}

page:guide/sites() {
	varies attic home small Etc/UTC
	if long 'machines join'; then
		confirm 'apply --wait'
		homes first attic
		fill hangar1-2uV44A… "$(hangar invite | invitation) --zone small"
		machine witness
		after --witness
		machine first
		repeat 'hangar status' 'Any one machine may fail'
		fill home.example.org:3901 "$HANGAR_CLUSTER_ADDR"
		after --address
		holds photos/cat.jpg 'a cat'
	else
		before 'zone limit'
		leave_all ''
		HANGAR_ZONE=attic start photos
	fi
}

page:guide/sizes() {
	start photos
	s3 PUT photos/cat.jpg 'a cat'
	s3 PUT photos/2027/dog.jpg 'a dog'
	after --summarize
	prints 'Total Size: 5 Bytes'
}

page:guide/sso() {
	start
	compared_by TestGuideSingleSignOn 'hangar people info ann'
}

page:guide/stop() {
	varies attic home office
	long 'machines join and restart' || return 0
	homes home attic office
	repeat 'hangar status' 'Any one machine may fail'
	stop home-attic
	repeat status 'attic is offline' 'No machine may fail' 'office +up .*%'
	s3 PUT photos/dog.jpg 'a dog'

	# The whole cluster stops, and starts with the machine that missed a write.
	stop home
	stop home-office
	local name
	for name in home-attic home-office home; do
		machine $name
		background $name hangar server --data "$data"
	done
	await says home 'Ctrl-C stops'
	await reports 'Any one machine may fail' hangar status
	holds photos/dog.jpg 'a dog'
}

page:guide/requests() {
	start photos
	hangar bucket create invoices
	s3 PUT photos/cat.jpg 'a cat'
	s3 DELETE photos/cat.jpg
	s3 GET invoices/2026.pdf '' --no-fail -D headers
	fill A2F4D370161E83A1 "$(sed -n 's/^x-amz-request-id: \(.*\)\r/\1/Ip' headers)"
}

page:guide/traces() {
	journalctl() { cat ~/home.log; }
	OTEL_EXPORTER_OTLP_ENDPOINT=$WEBHOOK with_full_disk start photos
	head -c 40000 /dev/urandom | s3 PUT photos/beach.jpg @- --no-fail -D headers
	fill CD370161E83A19B9 "$(sed -n 's/^x-amz-request-id: \(.*\)\r/\1/Ip' headers)"
	await says home 'request failed'
}

page:guide/troubleshooting() {
	start photos
	s3 PUT photos/cat.jpg 'a cat'
	LINK=$(aws --endpoint-url "http://$HANGAR_S3_ADDR" s3 presign s3://photos/cat.jpg)
	hangar bucket create invoices
	fails 's3 ls'
}

page:guide/undo() {
	start photos
	after '--protected-history 30d'
	s3 PUT photos/2026/cat.jpg 'a cat'
	s3 DELETE photos/2026/cat.jpg
	after 'object undelete'
	holds photos/2026/cat.jpg 'a cat'
	s3 DELETE photos/2026/cat.jpg
	after --deleted-within
	holds photos/2026/cat.jpg 'a cat'

	fill '=ID' "=$(s3 PUT photos/notes.txt 'many good ideas' -i | sed -n 's/^x-amz-version-id: \(.*\)\r/\1/Ip')"
	s3 PUT photos/notes.txt oops
	after copy-object
	holds photos/notes.txt 'many good ideas'

	fill 2027-01-31T12:00:00Z "$(python3 -Sc 'import datetime as d; print(d.datetime.now(d.timezone.utc).isoformat())')"
	s3 PUT photos/notes.txt garbage
	s3 DELETE photos/2026/cat.jpg
	s3 PUT photos/junk garbage
	confirm 'bucket rewind'
	varies UTC
	after 'bucket rewind'
	holds photos/notes.txt 'many good ideas'

	# After the suspension, a second write replaces the first, and older versions stay.
	after suspended
	s3 PUT photos/notes.txt first
	s3 PUT photos/notes.txt second
	holds 'photos/notes.txt?versionId=null' second
	holds "photos/notes.txt?versionId${fillings[=ID]}" 'many good ideas'
}

page:guide/upgrade() {
	# The service and its package are this test's server; tests/upgrade has the previous release.
	systemctl() {
		[ "$1" = start ] || stop
		[ "$1" = stop ] || XDG_STATE_HOME=$data-state HANGAR_MAX_FEATURE_LEVEL=$(cut -d= -f2 ~/home/etc/hangar/hangar.env) start
	}
	apt() { :; }
	leave preview-upgrade 'needs the previous release: tests/upgrade runs it'
	leave docker 'needs Docker and a registry: make publish-test'
	mkdir -p "$data-state" ~/home/etc/hangar
	: >~/home/etc/hangar/hangar.env
	systemctl start
	buckets photos
	s3 PUT photos/cat.jpg 'a cat'
	photo photos/beach.jpg
	repeat status 'Feature level 21'
	prints 'Feature level 21'

	if long 'starts a cluster'; then
		machine cluster
		cluster --meta 3 --blocks 3
		repeat can-stop 'may stop'
		after 'zone wait'
		stop
		machine home
	else
		before 'backup /mnt'
		leave_all ''
	fi

	after 'restore /mnt'
	holds photos/cat.jpg 'a cat'
}

page:guide/verify() {
	leave 'git checkout' 'changes the checkout'
	leave 'make release' 'takes minutes: make publish-test'
	mkdir -p ~/Downloads/bin/release
	cd ~/Downloads || return
	echo content | tee {.,bin/release}/{hangar-compose-1.4.0.tar.gz,hangar_1.4.0-1_amd64.deb}
	sha256sum hangar* >SHA256SUMS
	after sha256sum
	: >hangar_1.4.0-1_amd64.deb
	fails sha256sum
}

page:guide/website() {
	start
	mkdir public
	echo '<h1>Home</h1>' >public/index.html
	echo Nothing >public/404.html
	after curl
	prints Home
}

page:reference/access() {
	start
	echo '{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}]}' >less.json
}

page:reference/admin-api() { start; }

page:reference/clients() {
	start archive backups
	mkdir photos ~/documents
	echo 'a cat' >photos/cat.jpg
	echo 'a letter' >~/documents/letter
	export PASSPHRASE=$RESTIC_PASSWORD # duplicity would ask
	after 'duplicity restore'
	grep -q 'a letter' restored/letter
	gpgconf --kill gpg-agent
}

page:reference/consistency() {
	leave 'pip install' 'make clients has installed boto3'
	start photos
	fill bench/ "$CHECKOUT/bench/"
	long 'fifty writers in Python' || true
}

page:reference/encryption() {
	leave VAULT 'needs Vault or OpenBao'
	leave 'vault ' 'needs Vault or OpenBao'
	leave 'hangar server' 'needs the key from Vault'
	leave 'mc encrypt' 'needs mc'
	echo 'Dear diary' >diary.txt
	echo 'alice,1' >pay.csv
	export HANGAR_BEHIND_TLS=true
	fill https://s3.example.org "http://$HANGAR_S3_ADDR"
	NEW=$(openssl rand -hex 16)
	hangar seal key new seal.key
	HANGAR_SEAL_KEY_FILE=$PWD/seal.key start photos office
}

page:reference/k2v() {
	start my-bucket
	fill GK… "$AWS_ACCESS_KEY_ID"
	fill SECRET=… "SECRET=$AWS_SECRET_ACCESS_KEY"
	after 'k2v -i'
	fill AAZTmJEEUMQAAAAAAAAAAQAGU5iRBFDF "$(sed -n 's/^X-Garage-Causality-Token: \(.*\)\r/\1/p' ~/printed)"
	after 'both had seen'
	prints '["c2Vjb25k","dGhpcmQ="]'
	after poll_range
	fill M1 "$(json 'j["seenMarker"]' <~/printed)"
	k2v -X PUT --data-binary fourth "$K/mailboxes?sort_key=INBOX" # ends the poll
}

page:reference/k2v-client() {
	leave 'git config' 'compiles: tests/install'
	leave 'go get' 'compiles: tests/install'
	leave --follow 'ends only by Ctrl-C: TestK2VCommandFollows'
	start mail other
	confirm '--prefix old/'
}

page:reference/s3-tests() { leave_all 'fetches the suite, and takes minutes'; }

page:internals/simulation() { leave_all 'is a part of make test-all'; }

page:internals/testing() { leave_all 'is a part of make test-long'; }

page:reference/clocks() {
	start
	fill YYYY-MM-DD "$(printf '%(%F)T')"
}

page:reference/compose() { leave_all "$containers"; }

page:reference/kubernetes() { leave_all "$kubernetes" 'hangar init secrets'; }

page:reference/erasing() {
	start photos
	second_machine
	s3 PUT photos/cat.jpg 'a cat'

	# The second machine locks the first one out.
	machine attic
	hangar machine remove "$(hangar --json machine list | json '*[m["id"] for m in j["machines"] if not m["here"]]')" --lost --yes
	machine home
	await grep -q 'removed from its cluster' ~/home.log
	stop
	fill FORMER "${data@Q}"
	machine attic
	fill DIR "${data@Q}"
	confirm recover
	after recover
	prints 'The recovery is complete'
	grep -q merged "$data/before-laptop/meta/source-state"
	holds photos/cat.jpg 'a cat'
}

page:reference/layout() {
	long 'a cluster changes its layout twice' || return 0
	confirm 'layout apply'
	cluster --meta 3 --blocks 3 --replication-factor 1
	s3 PUT photos/cat.jpg 'a cat'
	local nats service
	nats=$(json 'j["nats"]' <"$data/cluster.json")
	for service in meta blocks; do
		HANGAR_NATS_URL=$nats HANGAR_DATA_DIR=$HOME/$service HANGAR_ZONE=attic HANGAR_OPS_ADDR=127.0.0.1:0 storage_node $service
		fill "${service^^}" "$(await unassigned $service)"
	done
	after '--partitions'
	after 'layout apply'
	hangar layout watch
	holds photos/cat.jpg 'a cat'
}

page:guide/ransomware() {
	start photos
	s3 PUT photos/cat.jpg 'a cat' # older than the protection
	after 'key create'
	laptop=$(hangar --json key info laptop | json 'j["accessKeyId"]')
	laptop_secret=$(hangar --json key info laptop --show-secret | json 'j["secretAccessKey"]')
	fill 2027-01-31T12:00:00Z "$(python3 -Sc 'import datetime as d; print(d.datetime.now(d.timezone.utc).isoformat())')"
	echo pay >note
	for name in cat.jpg README.txt; do
		as_laptop aws --endpoint-url "http://$HANGAR_S3_ADDR" s3 cp note "s3://photos/$name"
	done
	if as_laptop s3 DELETE 'photos/cat.jpg?versionId=null'; then fail 'the key has destroyed the history'; fi
	holds photos/cat.jpg pay
	confirm 'key delete'
	confirm 'bucket rewind'
	after 'bucket rewind'
	holds photos/cat.jpg 'a cat'
	if s3 GET photos/README.txt; then fail 'the ransom note is still there'; fi
}

page:reference/recovery() {
	leave 'echo restored' 'needs a cluster whose nodes all went back in time: tests/drills'
	leave chown 'needs the user of the package'
	start
}


# photo BUCKET/KEY: stores an object that is large enough to have blocks. They are not compressible,
# so the block files contain its first line as it is.
photo() { { echo 'some pixels' && head -c 3000000 /dev/urandom; } | s3 PUT "$1" @-; }

# with_full_disk COMMAND...: the command starts a server whose reserve is larger than any disk.
with_full_disk() { HANGAR_BLOCKS_RESERVE_MIB=1000000000 "$@"; }

# corrupt TEXT: changes TEXT in the block files of the stopped server, like bit rot.
corrupt() { LC_ALL=C sed -i "s/$1/${1^^}/" "$data"/blocks/segments/*.seg; }

# incomplete COMMAND: like confirm and after, for a command that must exit with 6.
incomplete() {
	before "$1"
	fill "$1" "$1"' --yes || echo "exit code $?"'
	after "$1"
	prints 'exit code 6'
	confirm "$1"
}

# reports TEXT COMMAND...: the output of the command contains TEXT.
reports() { [[ $("${@:2}") == *"$1"* ]]; }

# start_minio DIR: MinIO runs on this machine, with the reader's key as its root user, and one object.
start_minio() {
	export MINIO_ROOT_USER=$AWS_ACCESS_KEY_ID MINIO_ROOT_PASSWORD=$AWS_SECRET_ACCESS_KEY
	background "$here" env MINIO_UPDATE=off MINIO_BROWSER=off minio server "$1" --address "$HANGAR_S3_ADDR"
	await curl -s "http://$HANGAR_S3_ADDR/minio/health/cluster"
	s3 PUT photos
	s3 PUT photos/cat.jpg 'a cat'
}

# start_garage: Garage runs on this machine, with the bucket photos. The reader gets a key for it.
start_garage() {
	local -x GARAGE_CONFIG_FILE=$HOME/garage.toml
	cat >"$GARAGE_CONFIG_FILE" <<-END
		metadata_dir = "$data/meta"
		data_dir = "$data/data"
		db_engine = "sqlite"
		replication_factor = 1
		rpc_secret = "$(openssl rand -hex 32)"
		rpc_bind_addr = "$HANGAR_CLUSTER_ADDR"
		rpc_public_addr = "$HANGAR_CLUSTER_ADDR"
		s3_api = { s3_region = "hangar", api_bind_addr = "$HANGAR_S3_ADDR" }
		k2v_api = { api_bind_addr = "$HANGAR_K2V_ADDR" }
		admin = { admin_token = "$HANGAR_ADMIN_TOKEN", api_bind_addr = "$HANGAR_ADMIN_ADDR" }
	END
	background "$here" garage server
	await garage status
	garage layout assign --zone home --capacity 1G "$(garage node id --quiet | cut -d@ -f1)"
	garage layout apply --version 1
	await curl -s "$HANGAR_ADMIN_ENDPOINT/health"
	AWS_ACCESS_KEY_ID=GK$(openssl rand -hex 12)
	AWS_SECRET_ACCESS_KEY=$(openssl rand -hex 32)
	garage key import --yes -n phone "$AWS_ACCESS_KEY_ID" "$AWS_SECRET_ACCESS_KEY"
	garage bucket create photos
	garage bucket allow photos --key phone --read --write
}

as_laptop() { AWS_ACCESS_KEY_ID=$laptop AWS_SECRET_ACCESS_KEY=$laptop_secret "$@"; }

# homes NAME ZONE...: the reader is at a new machine, which a machine in each zone has joined.
# Three or more machines keep three copies.
homes() {
	local zone
	for zone in "${!servers[@]}"; do stop "$zone" KILL; done
	machine "$1"
	start photos
	s3 PUT photos/cat.jpg 'a cat'
	for zone in "${@:2}"; do join "$1" "$zone" "$(hangar invite | invitation)"; done
	(($# > 2)) || return 0
	# Buckets, keys and layout spread within seconds. No machine is to die in the midst of that.
	local end=$((SECONDS + 120))
	until (($(hangar machine list | grep -c 'buckets, keys and layout') == 3)); do
		((SECONDS < end)) || return 1
		sleep 0.2
	done
	hangar layout config --copies 3
	hangar layout apply --yes --wait
}

# second_machine: the machine attic joins the machine home, and both store all data.
second_machine() {
	machine attic
	hangar join "$(machine home && hangar invite --address "$HANGAR_CLUSTER_ADDR" | invitation)" --data "$data" --zone attic
	machine home
	hangar layout config --copies 2
	hangar layout apply --yes --wait
}

# join NAME ZONE LINE: a machine in ZONE joins the machine NAME.
join() {
	machine "$1-$2"
	hangar join "$3" --data "$data" --zone "$2"
	machine "$1"
}

# terminal NAME: the reader types in a directory of the machine NAME, where commands find ./data.
terminal() {
	machine "$1"
	unset HANGAR_ADMIN_ENDPOINT HANGAR_ADMIN_TOKEN
	cd "$HOME/$1" || return
}

forbidden() { [ "$(curl -so /dev/null -w '%{http_code}' "$1")" = 403 ] || fail "anonymous requests are not refused: $1"; }

invitation() { grep -o 'hangar1-[^ ]*'; }

# storage_node SERVICE: starts a node with only the variables that the page sets.
storage_node() {
	background "$1" env -i PATH="$PATH" HOME="$HOME" HANGAR_NATS_URL="$HANGAR_NATS_URL" HANGAR_DATA_DIR="$HANGAR_DATA_DIR" \
		HANGAR_ZONE="$HANGAR_ZONE" HANGAR_OPS_ADDR="$HANGAR_OPS_ADDR" HANGAR_TEST_INVARIANTS="$HANGAR_TEST_INVARIANTS" "$1"
}

unassigned() { hangar --json status | json "*[n['id'] for n in j['nodes'] if n['service'] == '$1' and not n['role']]" | grep .; }

# offline ZONE: the machine in that zone does not answer.
offline() { [[ $(hangar machine list) =~ \ $1\ +[0-9a-f]+\ +offline ]]; }

# node SERVICE: the id of a storage node.
node() { hangar --json status | json "[n['id'] for n in j['nodes'] if n['service'] == '$1'][0]"; }
