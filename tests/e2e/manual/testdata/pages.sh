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
	after 'disk copies'
	holds photos/cat.jpg 'a cat'
}

page:guide/add-machine() {
	long 'machines join' || return 0
	start photos
	s3 PUT photos/cat.jpg 'a cat'
	after invite
	fill hangar1-2uV44A… "$(invitation <~/printed) --zone attic"
	machine attic
	after 'hangar join'
	machine home
	join home office "$(hangar invite | invitation)"
	confirm 'apply --wait'
	after 'hangar status'
	holds photos/cat.jpg 'a cat'
}

page:guide/addresses() {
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
	after status
	holds photos/cat.jpg 'a cat'
}

page:guide/admin-api() {
	start
	fill 'hangar admin-token' 'hangar --json admin-token'
	after admin-token
	fill SECRET "$(json 'j["secretToken"]' <~/printed)"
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
	start photos
	fill '--since 2027-01-01 --until 2027-02-01' '--since 30d' # a month of which usage is kept
}

page:guide/background() {
	leave hdparm 'needs a disk that spins'
	leave inotifywait 'ends only by Ctrl-C'
	start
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
	after status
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
	start backups
	fill GK… "$AWS_ACCESS_KEY_ID"
	fill KEY=… "KEY=$AWS_SECRET_ACCESS_KEY"
	mkdir ~/photos ~/documents
	echo 'a cat' >~/photos/cat.jpg
	echo 'a letter' >~/documents/letter
	export PASSPHRASE=$RESTIC_PASSWORD # duplicity would ask
	after 'duplicity restore'
	grep -q 'a letter' restored/letter
	gpgconf --kill gpg-agent
}

page:guide/compose() { leave_all "$containers"; }

page:guide/compose-changes() { leave_all "$containers"; }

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
	leave VAULT 'needs Vault or OpenBao'
	leave 'vault ' 'needs Vault or OpenBao'
	after 'seal status'
	stop
}

page:guide/events() {
	export HANGAR_DEFAULT_ACCESS_KEY=$AWS_ACCESS_KEY_ID HANGAR_DEFAULT_SECRET_KEY=$AWS_SECRET_ACCESS_KEY HANGAR_DEFAULT_BUCKET=photos
	fill https://example.org "$WEBHOOK"
	after put-bucket-notification
	hangar events test orders
}

page:guide/expire() { start photos; }

page:guide/first-file() {
	leave 'make build' 'has made the programs of this test'
	leave 'sudo install' 'changes the system'
	terminal home
	after 'hello.txt -'
	prints 'Hello, Hangar'
}

page:guide/garage() { leave_all 'needs Garage: TestImportFromGarage'; }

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
}

page:guide/install() {
	leave_all "$packages" 'sudo hangar' 'aws ' HANGAR_DEFAULT 'hangar dev'
	leave docker "$containers"
	hangar server --data "$data"
	echo 'a cat' >cat.jpg
	before HANGAR_DEFAULT
	machine preset
	after HANGAR_DEFAULT
	AWS_ACCESS_KEY_ID=GKmyaccesskey AWS_SECRET_ACCESS_KEY=mysecretmysecret s3 PUT photos/cat.jpg 'a cat'
	machine dev
}

page:guide/keys() { start; }

page:guide/kubernetes() { leave_all "$kubernetes" 'hangar init secrets'; }

page:guide/kubernetes-changes() { leave_all "$kubernetes"; }

page:guide/layout() {
	long 'a cluster changes its layout four times' || return 0
	meta() { storage_node meta; }
	blocks() { storage_node blocks; }
	confirm 'layout apply'
	cluster --meta 3 --blocks 3 --replication-factor 1
	s3 PUT photos/cat.jpg 'a cat'
	fill nats://10.0.0.1:4222 "$(json 'j["nats"]' <"$data/cluster.json")"
	fill :3906 "$HANGAR_CLUSTER_ADDR"
	after 'blocks'
	fill META "$(await unassigned meta)"
	new=$(await unassigned blocks)
	fill BLOCKS "$new"
	after '--partitions'
	after 'layout apply'
	hangar layout watch
	before 'layout abort'
	stop blocks KILL
	# An equal share leaves partitions for the next change to move to this node.
	share=$(hangar --json status | json "max(n['role']['capacity'] for n in j['nodes'] if n['service'] == 'blocks' and n['id'] != '$new')")
	hangar layout assign "$new" --zone attic --capacity "$share" --witness=false
	hangar layout config --copies 3
	hangar layout apply --yes # waits for the dead node
	after history
	holds photos/cat.jpg 'a cat'
}

page:guide/minio-drives() { leave_all 'needs drives that MinIO wrote: TestImportDrives'; }

page:guide/minio-replication() { leave_all 'needs a MinIO and mc: TestMinIOReplicates and TestImportBesideReplication in make clients-test'; }

page:guide/monitor() { fill 'smtp://USER:PASSWORD@mail.example.org?to=you@example.org' "$WEBHOOK"; }

page:guide/move() {
	leave chown 'needs the user of the package'
	systemctl() { if [ "$1" = disable ]; then stop; else hangar server --data "$data"; fi; }
	start photos
	s3 PUT photos/cat.jpg 'a cat'
	after 'cp -a'
	machine new
	after health
	holds photos/cat.jpg 'a cat'
	stop

	machine cluster
	hangar server --data "$data"
	fill http://10.0.0.1:3903 "$HANGAR_ADMIN_ENDPOINT"
	fill TOKEN "$HANGAR_ADMIN_TOKEN"
	machine new
	after 'restore /mnt'
	machine cluster
	holds photos/cat.jpg 'a cat'
}

page:guide/object-lock() { start backups; }

page:guide/plan() { start; }

page:guide/recovery() {
	export HANGAR_DISKS=$HOME/mnt/a,$HOME/mnt/b,$HOME/mnt/c
	start photos
	after 'hangar recover'
	prints 'The recovery is complete'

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
	tee ~/mnt/{b,c} </dev/null # a free path would count as a new disk
	fill 'recover --yes' 'recover --yes || echo "exit code $?"'
	after 'recover --yes'
	prints 'Unresolved: writes may be missing'
	prints 'exit code 6'

	rm ~/mnt/{b,c}
	mv ~/unplugged/{b,c} ~/mnt
	after 'recover --yes'
	prints 'The recovery is complete: every listed object has its content.'
	holds photos/cat.jpg 'a cat'
	confirm --accept-loss
}

page:guide/remove-machine() {
	long 'machines join and leave, which takes minutes' || return 0
	confirm 'machine remove attic'
	confirm 'apply --wait'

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
	after 'hangar invite'
	join fourth cellar "$(invitation <~/printed)"
	after 'apply --wait'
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
	HANGAR_DISKS=$HOME/mnt/a,$HOME/mnt/b,$HOME/mnt/d start photos
	s3 PUT photos/cat.jpg 'a cat'
	stop
	mv ~/mnt/b ~/dead
	mkdir ~/mnt/b
	start
	confirm 'hangar recover'
	after 'hangar recover'
	prints 'The recovery is complete'
	[ -d ~/mnt/b/blocks ] || fail 'the new disk is not in use'
	after 'disk remove'
	holds photos/cat.jpg 'a cat'
}

page:guide/replicate() {
	machine other
	start photos
	fill https://s3.example.org "http://$HANGAR_S3_ADDR"
	fill ID=… "ID=$AWS_ACCESS_KEY_ID"
	fill KEY=… "KEY=$AWS_SECRET_ACCESS_KEY"
	machine home
	start photos
	s3 PUT photos/cat.jpg 'a cat'
	after 'replicate add'
	machine other
	await s3 GET photos/cat.jpg
}

page:guide/restore() {
	start photos
	s3 PUT photos/a.jpg 'a cat'
	s3 PUT photos/holidays/b.jpg 'a beach'
	hangar backup ~/mnt/usb/hangar --new
	stop
	machine new
	hangar server --data "$data"
	fill GK0123456789abcdef01234567 "$(hangar --json key list | json 'j[0]["id"]')"
	confirm 'key delete'
	after 'key delete'
	hangar key env default | grep "$AWS_ACCESS_KEY_ID"
	holds photos/a.jpg 'a cat'
	s3 DELETE photos/holidays/b.jpg
	fill '--as-of 2d' '--as-of 2099-01-31' # the backup is new
	fill 2027-01-31 2099-01-31
	after holidays/
	holds photos/holidays/b.jpg 'a beach'
}

page:guide/several-disks() {
	start photos
	s3 PUT photos/cat.jpg 'a cat'
	stop
	after --disks
	hangar disk copies 2 # waits for the conversion
	holds photos/cat.jpg 'a cat'
}

page:guide/share() {
	start photos media
	s3 PUT photos/cat.jpg 'a cat'
	echo 'a cat' >cat.jpg
	after presign
	curl -sS "$(cat ~/printed)" | grep 'a cat'
	after copy.jpg
	grep 'a cat' copy.jpg
	forbidden "http://$HANGAR_S3_ADDR/shared"
}

page:guide/sites() {
	if long 'machines join'; then
		confirm 'apply --wait'
		homes first attic
		fill LINE "$(hangar invite | invitation) --zone small"
		machine witness
		after --witness
		machine first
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

page:guide/sso() { start; }

page:guide/troubleshooting() {
	start photos
	s3 PUT photos/cat.jpg 'a cat'
	LINK=$(aws --endpoint-url "http://$HANGAR_S3_ADDR" s3 presign s3://photos/cat.jpg)
}

page:guide/undo() {
	start photos
	after '--protected-history 30d'
	s3 PUT photos/2026/cat.jpg 'a cat'
	s3 DELETE photos/2026/cat.jpg
	after 'object restore'
	holds photos/2026/cat.jpg 'a cat'
}

page:guide/upgrade() {
	# The service and its package are this test's server; tests/upgrade has the old versions.
	systemctl() { "$1"; }
	apt() { :; }
	XDG_STATE_HOME=$data-state
	mkdir -p "$XDG_STATE_HOME"
	start photos
	before 'backup /mnt'
	s3 PUT photos/cat.jpg 'a cat'
	after 'restore /mnt'
	holds photos/cat.jpg 'a cat'
}

page:guide/website() {
	start
	mkdir public
	echo Home >public/index.html
	echo Nothing >public/404.html
	after curl
	prints Home
}

page:access() {
	start
	echo '{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}]}' >less.json
}

page:admin-api() { start; }

page:audit() { start photos logs; }

page:clients() {
	start archive
	mkdir photos
	echo 'a cat' >photos/cat.jpg
}

page:consistency() {
	leave 'pip install' 'make clients has installed boto3'
	start photos
	fill bench/ "$CHECKOUT/bench/"
	long 'fifty writers in Python' || true
}

page:encryption() {
	leave 'mc encrypt' 'needs mc'
	echo 'Dear diary' >diary.txt
	echo 'alice,1' >pay.csv
	export HANGAR_BEHIND_TLS=true
	fill https://s3.example.org "http://$HANGAR_S3_ADDR"
	NEW=$(openssl rand -hex 16)
	hangar seal key new seal.key
	HANGAR_SEAL_KEY_FILE=$PWD/seal.key start photos office
}

page:events() {
	HANGAR_EVENT_TARGETS="orders=$WEBHOOK" start photos
	hangar bucket set photos --setting 'notifications=[{"id": "new", "arn": "arn:hangar:sqs::orders:webhook", "events": ["s3:ObjectCreated:*"]}]'
	confirm 'events drop'
}

page:k2v() {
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

page:k2v-client() {
	leave 'git config' 'compiles: tests/install'
	leave 'go get' 'compiles: tests/install'
	leave --follow 'ends only by Ctrl-C: TestK2VCommandFollows'
	start mail other
	confirm '--prefix old/'
}

page:performance() {
	leave 'make peers' 'builds three other stores from their source'
	leave 'make bench-report' 'a benchmark of an hour'
	leave 'export WARP_HOST' 'only for warp'
	leave warp 'needs warp, which make clients does not install'
}

page:replication() { start; }

page:s3-tests() { leave_all 'fetches the suite, and takes minutes'; }

page:internals/simulation() { leave_all 'is a part of make test-all'; }

page:internals/testing() { leave_all 'is a part of make test-long'; }

page:operations/background() { leave_all 'is a benchmark that needs root'; }

page:operations/clocks() {
	start
	fill YYYY-MM-DD "$(printf '%(%F)T')"
}

page:operations/compose() { leave_all "$containers"; }

page:operations/erasing() {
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

page:operations/ransomware() {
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

page:operations/recovery() {
	leave 'make restore-control' "$containers"
	leave 'recover --nats' 'needs separate NATS servers that lost their data: tests/drills'
	leave 'echo restored' 'needs a cluster whose nodes all went back in time: tests/drills'
	leave chown 'needs the user of the package'
	start photos
	s3 PUT photos/holidays/cat.jpg 'a cat'
	hangar backup ~/mnt/usb/hangar --new
	before 'mv /var/lib/hangar/meta'
	fill NODE "$(node meta)"
	stop
	after 'hangar restore'
	holds photos/holidays/cat.jpg 'a cat'
	stop
	rm -r "$data/nats"
	confirm 'hangar control restore'

	after 'make restore-control'
	start
	snapshot
	before 'meta restore --from'
	stop
	mv "$data/meta" "$data/meta.damaged"
	fill SNAPSHOT "$(echo "$data"/meta.damaged/snapshots/2*)"
	fill DIR "$data/meta"
	after 'meta restore --from'
	start
	holds photos/holidays/cat.jpg 'a cat'
	before 'layout remove'
	stop

	machine away
	cluster --meta 2 --blocks 1 --replication-factor 1
	fill NODE "$(node meta)"
	confirm 'layout apply'
	after 'layout apply'
	stop

	machine last
	start photos
	s3 PUT photos/cat.jpg 'a cat'
	snapshot
	stop
	mv "$data/meta" "$data/meta.old"
	mkdir ~/backup
	cp -a "$data"/meta.old/snapshots/2* ~/backup/20260102T150405.000Z
	after 'hangar server'
	holds photos/cat.jpg 'a cat'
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

snapshot() {
	curl -sS -X POST -H "Authorization: Bearer $HANGAR_ADMIN_TOKEN" "$HANGAR_ADMIN_ENDPOINT/v2/CreateMetadataSnapshot?node=$(node meta)"
}
