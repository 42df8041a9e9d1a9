#!/usr/bin/env bash
# Runs Docker Compose for make up, restore-control, down and clean:
#
#   cluster.sh start|restore-control|stop|delete
#
# It adds the steps that docker compose up cannot do: rolling updates, layout changes and moving data.
# The output of Compose is shown only if a step fails, or with VERBOSE=yes.
#
# shellcheck disable=SC2046,SC2086 # lists of services and container ids are split on purpose
set -euo pipefail

caller=$PWD
bin=${BIN:-bin}
[[ $bin == /* ]] || bin=$caller/$bin
cd "$(dirname "$0")"
# shellcheck source=/dev/null
. ./env.sh
# shellcheck source=/dev/null
. ./project.sh
# shellcheck source=/dev/null
. ./disks.sh
# shellcheck source=/dev/null
. ./hosts.sh

# Pruning deletes keys and buckets, so it is never taken from .env.
prune=
[[ ! ${PRUNE:-${HANGAR_APPLY_PRUNE:-}} =~ ^(yes|true)$ ]] || prune=--prune

# settings.sh has recorded the environment in .env, with absolute paths and without empty values.
if [[ ${1:-} == start || ${1:-} == restore-control ]]; then
	for name in $(stored_names); do if storable "${!name:-}"; then unset "$name"; fi; done
	for name in $(passed '[a-z]*'); do [ -n "${!name:-}" ] || unset "$name"; done
fi

project=$(setting COMPOSE_PROJECT_NAME "$(previous_project)")
image=hangar-cluster:$(setting HANGAR_TAG latest)
secrets=$(setting HANGAR_SECRETS secrets)
[[ $secrets == /* ]] || secrets=$PWD/$secrets
observers='otel-collector jaeger prometheus grafana'
# To Compose, another application's containers in the same project are orphans.
export COMPOSE_REMOVE_ORPHANS=false COMPOSE_IGNORE_ORPHANS=true
compose=(docker-compose)
if docker compose version >/dev/null 2>&1; then compose=(docker compose); fi

say() { printf '\033[1m==> %s\033[0m\n' "$1"; }

# quietly runs a command, and prints its output if it fails.
quietly() {
	if [ "${VERBOSE:-}" = yes ]; then
		"$@" </dev/null
		return
	fi
	local output
	output=$("$@" 2>&1 </dev/null) && return
	printf '%s\n\n%s failed.\n' "$output" "$*" >&2
	return 1
}

up() { quietly "${compose[@]}" up -d --no-deps "$@"; }

# hangar runs the command line on the host if make has compiled it, and else in a container.
hangar() {
	if [ "${PREBUILT:-}" = yes ]; then
		(cd "$caller" && "$bin/hangar" --data "${secrets#"$caller"/}" "$@")
	else
		"${compose[@]}" run --rm -T hangar "$@"
	fi
}

inspect() { docker inspect --format "{{$2}}" "$1"; }

remove() {
	(($# > 0)) || return 0
	record_volumes "$@"
	quietly docker stop "$@"
	quietly docker rm --volumes "$@" # only anonymous volumes
}

# nodes KIND FIRST LAST prints service names.
nodes() {
	local i
	for ((i = $2; i <= $3; i++)); do echo "$1-$i"; done
}

# healthy CONTAINER runs the health check now, because Docker's last result may be outdated.
healthy() { docker exec "$1" $(inspect "$1" 'join .Config.Healthcheck.Test " "' | cut -d ' ' -f 2-) >/dev/null 2>&1; }

# await COMMAND... repeats a command until it succeeds, for at most WAIT seconds.
await() {
	local deadline=$((SECONDS + ${WAIT:-300}))
	until "$@"; do
		((SECONDS < deadline)) || return 1
		sleep 1
	done
}

# await_healthy CONTAINER... fails with the log of a container that keeps exiting or stays unhealthy.
# A single exit is normal: a process gives up if NATS takes long to start.
await_healthy() {
	local id deadline restarts log
	for id; do
		deadline=$((SECONDS + ${WAIT:-300})) restarts=$(inspect "$id" .RestartCount)
		while ((SECONDS < deadline && $(inspect "$id" .RestartCount) < restarts + 2)); do
			if healthy "$id"; then continue 2; fi
			sleep 1
		done
		log=$(docker logs --tail 5 "$id" 2>&1)
		echo "$log" >&2
		case $log in
		*/data*'permission denied'*) echo 'Check that its disk is mounted. For a new disk, see "A lost disk or host" in docs/operations/compose.md.' ;;
		*'permission denied'*) echo "The containers run as user $(setting HANGAR_UID 65532), who needs access to this file." ;;
		esac >&2
		echo "$(inspect "$id" 'slice .Name 1') is not healthy, so no further container is replaced. Fix the cause, and run make up again." >&2
		return 1
	done
}

# outdated SERVICE... prints the containers whose configuration or image has changed.
outdated() {
	local service id
	for service; do
		for id in $(containers "$service"); do
			grep -qx "$service $(inspect "$id" 'index .Config.Labels "com.docker.compose.config-hash"')" <<<"$hashes" &&
				[ "$(inspect "$id" .Image)" = "$(inspect "$(inspect "$id" .Config.Image)" .Id)" ] || echo "$id"
		done
	done
}

# fingerprint KIND sums up the files that a service reads only at its start.
fingerprint() {
	local name path
	for name in $(passed "$1"); do
		names_file "$name" || continue
		path=$(setting "$name")
		case $path in
		secrets/*) path=$secrets/${path#secrets/} ;;
		/etc/hangar/*) path=$secrets/${1/backup/admin}/${path#/etc/hangar/} ;;
		esac
		# The file may be readable only for the containers' user.
		if [ -f "$path" ]; then stat -L -c '%i %s %y' "$path" 2>/dev/null || stat -L -f '%i %z %Fm' "$path"; fi
	done | cksum | cut -d ' ' -f 1
}

public_balancer_image() { sed -n 's/.*HANGAR_BALANCER_IMAGE:-\([^}]*\)}.*/\1/p' compose.yaml; }

# checksum PATH... sums up the content of files and directories.
checksum() { find -L "$@" -type f | LC_ALL=C sort | tr '\n' '\0' | xargs -0 cat | cksum | cut -d ' ' -f 1; }

# Release 1.0 accepted balancer images without bash, such as haproxy:alpine.
check_balancer_image() {
	local name status=0
	name=$(setting HANGAR_BALANCER_IMAGE)
	[[ -n $name && $name != hangar-balancer:local ]] || return 0

	docker run --rm --network none --entrypoint bash "$name" -c : >/dev/null 2>&1 || status=$?
	((status == 127)) || return 0
	warn "$name has no bash, which the balancer needs. The default image is used instead."
	store HANGAR_BALANCER_IMAGE ''
}

build_images() {
	check_balancer_image
	if [ "${PREBUILT:-}" != yes ]; then
		say "Building the image (the first time takes a few minutes)"
		BUILD_VERSION=$(../packages/describe.sh) quietly "${compose[@]}" build secrets
		return
	fi
	say "Building the images"
	sed '/ AS build$/,/^$/d; s/ --from=build//; s| /out/| |' Dockerfile >"$bin/images/Dockerfile"
	quietly docker build --tag "$image" --build-arg "UID=$(setting HANGAR_UID 65532)" \
		--build-arg "BASE_IMAGE=$(setting HANGAR_BASE_IMAGE scratch)" "$bin/images"

	local public local=hangar-balancer:local
	public=$(public_balancer_image)
	case $(setting HANGAR_BALANCER_IMAGE) in
	"$local") ;;
	'')
		if docker image inspect "$public" >/dev/null 2>&1; then return; fi
		if [ ! -x /usr/sbin/haproxy ] && docker pull --quiet "$public"; then return; fi
		;;
	*) return ;;
	esac
	if [[ -x /usr/sbin/haproxy || ! -x $bin/balancer/root/bin/sync ]]; then ./balancer.sh "$bin/balancer/root"; fi
	printf 'FROM scratch\nCOPY root /\n' >"$bin/balancer/Dockerfile"
	quietly docker build --tag $local "$bin/balancer"
	store HANGAR_BALANCER_IMAGE $local
}

# apply FLAG... applies the file of buckets and keys, if there is one.
apply() {
	local file=${APPLY:-$(setting HANGAR_APPLY_FILE)}
	[ -n "$file" ] || return 0
	[ "${PREBUILT:-}" = yes ] || fail 'APPLY needs Go. Without it, run: docker compose run --rm -T hangar apply - <FILE'
	hangar apply "$file" "$@"
}

# default_services prints the services without a profile. The "config --services" of Compose 1 lists all.
default_services() {
	"${compose[@]}" config | sed -n '/^services:/,/^[a-z]/p' |
		awk -F '[ :]+' '/^  [^ ]/ {name = $2; all[name]} /^    profiles:/ {delete all[name]} END {for (name in all) print name}'
}

observed() { [[ $(setting COMPOSE_PROFILES) == *observability* ]]; }

# check_neighbours fails if Compose would replace another application's container.
check_neighbours() {
	local theirs ours common
	theirs=$(members other | cut -d ' ' -f 2)
	[ -n "$theirs" ] || return 0

	ours=$(default_services)
	if observed; then ours+=" $observers"; fi
	common=$(printf '%s\n' $ours | grep -xF "$theirs") || return 0
	fail "Another application also uses the Compose project \"$project\", with the same service names: ${common//$'\n'/, }." \
		'No container was changed. To move Hangar to a project of its own, with its data, run:' \
		"  make down && make up COMPOSE_PROJECT_NAME=hangar-cluster HANGAR_VOLUME_PREFIX=$(setting HANGAR_VOLUME_PREFIX "$project")"
}

# remove_refused_start removes the containers and networks that a refused docker compose up has left
# under the default project name. They occupy the cluster's subnet.
remove_refused_start() {
	[ "$project" != hangar ] || return 0
	local project=hangar ids
	[ -z "$(members hangar --filter status=running)" ] || return 0

	ids=$(members hangar --filter "label=com.docker.compose.project.working_dir=$PWD" | cut -d ' ' -f 1)
	[ -n "$ids" ] || return 0
	quietly docker rm --volumes $ids
	remove_networks
}

# choose_subnet avoids a conflict of the default subnet, which release 1.0 did not need.
choose_subnet() {
	local prefix id
	[ -z "$(setting HANGAR_PROXY_NETWORK)" ] || return 0
	if docker network inspect "${project}_proxy" >/dev/null 2>&1; then return; fi

	for prefix in 10.239.{39..42} 172.31.239 192.168.239; do
		id=$(docker network create --internal --subnet "$prefix.0/24" "${project}_probe-$$" 2>/dev/null) || continue
		quietly docker network rm "$id"
		[ "$prefix" != 10.239.39 ] || return 0

		warn "The subnet 10.239.39.0/24 is in use, so the balancer uses $prefix.0/24 (HANGAR_PROXY_NETWORK)."
		store HANGAR_PROXY_NETWORK "$prefix"
		return
	done
}

prepare() {
	apply --check >/dev/null
	./generate.sh "$(defined meta)" "$(defined blocks)"
	check_neighbours
	remove_refused_start
	choose_subnet

	# These become labels, so that Compose replaces a container whose files have changed.
	store HANGAR_BALANCER_FILES "$(checksum haproxy.cfg haproxy.sh)"
	store HANGAR_COLLECTOR_FILES "$(checksum ../observability/otel-collector.yaml)"
	store HANGAR_JAEGER_FILES "$(checksum ../observability/jaeger.yaml)"
	store HANGAR_PROMETHEUS_FILES "$(checksum ../observability/*.yml)"
	store HANGAR_GRAFANA_FILES "$(checksum ../observability/{grafana,dashboards})"
	store HANGAR_GATEWAY_FILES "$(fingerprint gateway)-$(checksum nsswitch.conf)"
	store HANGAR_ADMIN_FILES "$(fingerprint admin)"
	store HANGAR_BACKUP_FILES "$(fingerprint backup)"
	build_images
	storage=$(here $(nodes meta 1 "$(wanted meta)") $(nodes blocks 1 "$(wanted blocks)"))
	mkdir -p "$secrets/shared"
	place_new_nodes
	save_placement

	say "Preparing certificates and passwords in ${secrets#"$caller"/}"
	# settings.sh has checked the volumes, so this only records the project.
	HANGAR_START_EMPTY=yes quietly "${compose[@]}" run --rm -T check-volumes
	quietly "${compose[@]}" run --rm -T --no-deps secrets
}

# failed CONTAINER succeeds if Docker's last result and a new check agree that it does not serve.
# One check alone may time out on a busy host.
failed() { [ "$(inspect "$1" '.State.Status}}/{{.State.Health.Status')" != running/healthy ] && ! healthy "$1"; }

# start_failed comes before any replacement: after a failed update, a second zone must not stop.
start_failed() {
	local service id down=
	for service in $(here nats-{1,2,3} admin-{1,2}) $storage; do
		id=$(containers "$service")
		if [ -z "$id" ] || failed "$id"; then down+=" $service"; fi
	done
	[ -n "$down" ] || return 0
	say "Starting$down"
	up $down
	await_healthy $(containers $down)
}

# serving succeeds if clients may be using the cluster: a gateway runs, and there is a layout.
serving() {
	local id
	for id in $(containers gateway); do
		[ "$(inspect "$id" .State.Status)" = running ] || continue
		if hangar layout show --json 2>/dev/null </dev/null | tr -d ' \n' | grep -q '^{"version":0,'; then return 1; fi
		return 0
	done
	return 1
}

# fully_replicated succeeds if every partition has all its replicas, also on joined machines.
fully_replicated() {
	hangar health --json 2>/dev/null </dev/null | tr -d ' \n' | grep -q '"partitions":\([0-9]*\),.*"partitionsAllOk":\1,'
}

# require_replicas NAME fails unless the named nodes may stop.
require_replicas() {
	if await fully_replicated; then return; fi
	hangar health >&2 || true
	fail "A replica is unavailable, and stopping $1 could interrupt requests. Bring it back, and run make up again."
}

# replace SERVICE... replaces the outdated ones of these services at the same time.
replace() {
	[ -n "$(outdated "$@")" ] || return 0
	say "Replacing $*"
	if [[ $1 == meta-* || $1 == blocks-* ]] || { [[ $1 == nats-* ]] && several_hosts; }; then require_replicas "$*"; fi
	up "$@"
	await_healthy $(containers "$@")
}

# balancer COMMAND runs haproxy.sh, unless the balancer itself is about to be started or replaced.
balancer() { [ -z "$balancer_id" ] || docker exec "$balancer_id" bash /etc/haproxy/haproxy.sh "$@"; }

# update_gateways starts new gateways beside the old ones, and then moves all requests at once.
# They must not serve side by side: a gateway without the root key cannot read encrypted objects.
update_gateways() {
	local count before old='' new id
	count=$(setting HANGAR_GATEWAYS 2)
	for id in $(containers gateway); do if failed "$id"; then remove "$id"; fi; done
	before=$(containers gateway)
	[ -z "$(outdated gateway)" ] || old=$before
	balancer_id=$(containers balancer)
	if [ -n "$(outdated balancer)" ] || [ -z "$balancer_id" ] || failed "$balancer_id"; then balancer_id=; fi
	balancer resume
	if [ -z "$old" ] && (($(wc -w <<<"$before") == count)); then return; fi

	say "Updating the gateways"
	trap 'balancer resume' EXIT
	balancer hold
	up --no-recreate --scale gateway=$((count + $(wc -w <<<"$old"))) gateway
	new=$(containers gateway | grep -vxF "$before") || true
	if ! await_healthy $new || { [ -n "$old" ] && ! await balancer switch "$count"; }; then
		remove $new
		fail 'The new gateways did not become ready. The old ones keep serving.'
	fi
	remove $old
	balancer resume
	trap - EXIT
}

# update follows the order of docs/guide/upgrade.md.
update() {
	local service zone
	hashes=$("${compose[@]}" config --hash '*')
	for service in $(here nats-{1,2,3} admin-{2,1}); do replace "$service"; done
	update_gateways
	for zone in $(printf '%s\n' $storage | cut -d - -f 2 | sort -nu); do
		replace $(printf '%s\n' $storage | grep -e "-$zone\$")
	done
	[ -z "$(outdated balancer)" ] || say "Replacing the balancer, which refuses connections meanwhile"
	up balancer
}

# resize gives added nodes their data, and decommissions the nodes beyond the configured number.
# HANGAR_LAYOUT_NODES records the last finished change, so that an interrupted one is resumed.
resize() {
	local kind node zones counts add='' leaving='' flags=()
	zones=$(setting HANGAR_ZONES 3) counts=$(wanted meta),$(wanted blocks)
	for kind in meta blocks; do
		for node in $(nodes $kind 4 "$(wanted $kind)"); do add+=" $node" flags+=(--add "$node"); done
		for node in $(nodes $kind $(($(wanted $kind) + 1)) "$(defined $kind)"); do leaving+=" $node" flags+=(--remove "$node"); done
	done
	if [[ -n $leaving || -n $add && $(setting HANGAR_LAYOUT_NODES "$zones,$zones") != "$counts" ]]; then
		say "Rebalancing to $(wanted meta) metadata nodes and $(wanted blocks) block nodes"
		store HANGAR_LAYOUT_NODES pending
		if [ -n "$leaving" ]; then
			up --no-recreate $leaving # only a running node can be identified by its host name
			await_healthy $(containers $leaving)
		fi
		hangar layout resize --yes "${flags[@]}" </dev/null
		remove $(containers $leaving)
		./generate.sh "$(wanted meta)" "$(wanted blocks)"
	fi
	store HANGAR_LAYOUT_NODES "$counts"
}

# start_others starts the services that no request depends on, including those of the override file.
start_others() {
	# Compose 1 would replace every container that depends on a missing or outdated one-shot container.
	# In a single command, it would wait forever for check-volumes to complete.
	quietly "${compose[@]}" up --no-start --no-deps check-volumes
	quietly "${compose[@]}" up --no-start --no-deps secrets layout
	up $(default_services | grep -Evx '(nats|admin|meta|blocks)-[0-9]+|gateway|balancer|check-volumes|secrets|layout')
	if observed; then up $observers; else remove $(containers $observers); fi
}

# print_risks warns if the cluster serves, but would not survive the loss of a disk.
print_risks() {
	local status
	status=$(hangar status --verbose 2>/dev/null </dev/null) || return 0
	sed -n 's/^Replicas share a device.*/Warning: & See "A disk for each zone" in docs\/operations\/compose.md./p' <<<"$status" >&2
	if grep -Eq ' DOWN.* (serving|joining|leaving) ' <<<"$status"; then
		warn 'A storage node is down: see hangar status. If its data is gone, see "A lost disk or host" in docs/operations/compose.md.'
	fi
}

start() {
	local expected=(--meta "$(wanted meta)" --blocks "$(wanted blocks)")
	if several_hosts; then start_host; fi
	start_failed
	if serving; then
		update
	else
		say "Starting the gateways and the balancer"
		up $(here nats-{1,2,3} admin-{1,2} $(nodes meta 1 "$(defined meta)") $(nodes blocks 1 "$(defined blocks)")) gateway balancer
	fi

	say "Waiting for the cluster"
	if several_hosts && reports '^Layout version [1-9]'; then expected=(--meta 2 --blocks 2); fi # one host may be down
	local greeting probe=''
	[ "${PREBUILT:-}" = yes ] || probe='--quiet --s3 https://balancer:3900'
	if ! greeting=$(hangar init cluster "${expected[@]}" $probe </dev/null); then
		"${compose[@]}" logs --no-color --tail 3 gateway balancer >&2
		exit 1
	fi
	resize
	move_nodes
	start_others
	if several_hosts; then finish_host; fi

	: "${greeting:=The cluster is ready. Its endpoints and first key are in ${secrets#"$caller"/}/credentials.json.}"
	sed '/^Some nodes have no role/,$d' <<<"$greeting" # that advice is from before the resize
	print_risks
	apply $prune
}

restore_control() {
	say "Stopping all services but NATS"
	quietly "${compose[@]}" stop gateway
	quietly "${compose[@]}" stop admin-{1,2} $(nodes meta 1 "$(defined meta)") $(nodes blocks 1 "$(defined blocks)")
	say "Restoring the control state"
	"${compose[@]}" run --rm -T restore </dev/null || fail "Nothing was restored. make up restarts the stopped services."
}

# stop does not use docker compose down, which selects containers by project and service name only.
stop() {
	docker version >/dev/null # fail without an engine, instead of finding no containers
	[ -n "$project" ] || return 0

	remove $(containers balancer backup renew)
	remove $(containers gateway)
	remove $(members hangar | awk '$2 !~ /^nats-/ {print $1}')
	remove $(members hangar | cut -d ' ' -f 1)
	remove_networks
	remove_refused_start
}

case ${1:-} in
start)
	prepare
	start
	;;
restore-control)
	if several_hosts; then fail 'On three hosts, restore the control state as in docs/operations/recovery.md.'; fi
	prepare
	restore_control
	start
	;;
stop)
	say "Stopping the containers; data and secrets are kept"
	stop
	;;
delete)
	say "Deleting the containers with their data and secrets"
	stop
	[ -z "$project" ] || remove_volumes
	clear_directories
	# secrets/shared stays: its keys may still be needed to restore a backup.
	rm -rf .env generated{,-v1,-host}.yaml zones.yaml hangar-join.tar ../observability/{added-nodes,generated-host}.yml \
		"$secrets"/{ca.crt,ca.key,credentials.json,project,placement.env,hosts.env,nats,gateway,balancer,admin,meta,blocks}
	;;
*)
	echo "usage: $0 start|restore-control|stop|delete" >&2
	exit 2
	;;
esac
