#!/usr/bin/env bash
# Runs Docker Compose for make up, restore-control, down and clean:
#
#   cluster.sh start|restore-control|stop|delete
#
# It adds the two things that docker compose up cannot do: rolling updates and layout changes.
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

# settings.sh has recorded the environment in .env, with absolute paths and without empty values.
if [[ ${1:-} == start || ${1:-} == restore-control ]]; then
	for name in $(stored_names); do unset "$name"; done
	for name in $(passed '[a-z]*'); do [ -n "${!name:-}" ] || unset "$name"; done
fi

project=$(setting COMPOSE_PROJECT_NAME "${PWD##*/}")
image=hangar-cluster:$(setting HANGAR_TAG latest)
secrets=$(setting HANGAR_SECRETS secrets)
[[ $secrets == /* ]] || secrets=$PWD/$secrets
observers='otel-collector jaeger prometheus grafana'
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

# containers SERVICE... prints container ids, including stopped containers.
containers() {
	local service label=label=com.docker.compose
	for service; do
		docker ps --all --quiet --filter "$label.project=$project" --filter "$label.service=$service" --filter $label.oneoff=False
	done
}

inspect() { docker inspect --format "{{$2}}" "$1"; }

remove() {
	(($# > 0)) || return 0
	quietly docker stop "$@"
	quietly docker rm --volumes "$@" # only anonymous volumes
}

# nodes KIND FIRST LAST prints service names.
nodes() {
	local i
	for ((i = $2; i <= $3; i++)); do echo "$1-$i"; done
}

# defined KIND prints the number of nodes, including nodes that have yet to be decommissioned.
defined() {
	{
		wanted "$1"
		grep -hs "^  $1-[0-9]*:" generated.yaml zones.yaml | tr -dc '0-9\n' || true
	} | sort -n | tail -n 1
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
		[[ $log != *'permission denied'* ]] || echo "The containers run as user $(setting HANGAR_UID 65532), who needs access to this file." >&2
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

build_images() {
	if [ "${PREBUILT:-}" != yes ]; then
		say "Building the image (the first time takes a few minutes)"
		quietly "${compose[@]}" build secrets
		return
	fi
	say "Building the images"
	sed '/ AS build$/,/^$/d; s/ --from=build//; s| /out/| |' Dockerfile >"$bin/images/Dockerfile"
	quietly docker build --tag "$image" --build-arg "UID=$(setting HANGAR_UID 65532)" \
		--build-arg "BASE_IMAGE=$(setting HANGAR_BASE_IMAGE scratch)" "$bin/images"

	local public local=hangar-balancer:local
	public=$(sed -n 's/.*HANGAR_BALANCER_IMAGE:-\([^}]*\)}.*/\1/p' compose.yaml)
	case $(setting HANGAR_BALANCER_IMAGE) in
	"$local") ;;
	'')
		if docker image inspect "$public" >/dev/null 2>&1; then return; fi
		if [ ! -x /usr/sbin/haproxy ] && docker pull --quiet "$public"; then return; fi
		;;
	*) return ;;
	esac
	if [[ -x /usr/sbin/haproxy || ! -x $bin/balancer/root/usr/sbin/haproxy ]]; then ./balancer.sh "$bin/balancer/root"; fi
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

prepare() {
	apply --check >/dev/null
	./generate.sh "$(defined meta)" "$(defined blocks)"
	# These become labels, so that Compose replaces a container whose files have changed.
	store HANGAR_BALANCER_FILES "$(cat haproxy.cfg haproxy.sh | cksum | cut -d ' ' -f 1)"
	store HANGAR_GATEWAY_FILES "$(fingerprint gateway)"
	store HANGAR_ADMIN_FILES "$(fingerprint admin)"
	store HANGAR_BACKUP_FILES "$(fingerprint backup)"
	build_images
	say "Preparing certificates and passwords in ${secrets#"$caller"/}"
	mkdir -p "$secrets/shared"
	quietly "${compose[@]}" run --rm -T secrets
	storage="$(nodes meta 1 "$(wanted meta)") $(nodes blocks 1 "$(wanted blocks)")"
}

# failed CONTAINER succeeds if Docker's last result and a new check agree that it does not serve.
# One check alone may time out on a busy host.
failed() { [ "$(inspect "$1" '.State.Status}}/{{.State.Health.Status')" != running/healthy ] && ! healthy "$1"; }

# start_failed comes before any replacement: after a failed update, a second zone must not stop.
start_failed() {
	local service id down=
	for service in nats-{1,2,3} admin-{1,2} $storage; do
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
		! hangar layout show --json 2>/dev/null </dev/null | tr -d ' \n' | grep -q '^{"version":0,'
		return
	done
	return 1
}

# fully_replicated succeeds if every partition has all its replicas, also on joined machines.
fully_replicated() {
	hangar health --json 2>/dev/null </dev/null | tr -d ' \n' | grep -q '"partitions":\([0-9]*\),.*"partitionsAllOk":\1,'
}

# replace SERVICE... replaces the outdated ones of these services at the same time.
replace() {
	[ -n "$(outdated "$@")" ] || return 0
	say "Replacing $*"
	if [[ $1 == meta-* || $1 == blocks-* ]] && ! await fully_replicated; then
		hangar health >&2 || true
		fail "A replica is unavailable, and stopping $* could interrupt requests. Bring it back, and run make up again."
	fi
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

# update follows the order of docs/operations/upgrade.md.
update() {
	local service zone
	hashes=$("${compose[@]}" config --hash '*')
	for service in nats-{1,2,3} admin-{2,1}; do replace "$service"; done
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
	quietly "${compose[@]}" up --no-start --no-deps secrets layout
	# Its "config --services" also lists the services of inactive profiles.
	up $("${compose[@]}" config | sed -n '/^services:/,/^[a-z]/p' |
		awk -F '[ :]+' '/^  [^ ]/ {name = $2; all[name]} /^    profiles:/ {delete all[name]} END {for (name in all) print name}' |
		grep -Evx '(nats|admin|meta|blocks)-[0-9]+|gateway|balancer|secrets|layout')
	if [[ $(setting COMPOSE_PROFILES) == *observability* ]]; then up $observers; else remove $(containers $observers); fi
}

start() {
	start_failed
	if serving; then
		update
	else
		say "Starting the gateways and the balancer"
		up nats-{1,2,3} admin-{1,2} $(nodes meta 1 "$(defined meta)") $(nodes blocks 1 "$(defined blocks)") gateway balancer
	fi
	say "Waiting for the cluster"
	local greeting prune='' probe=''
	[ "${PREBUILT:-}" = yes ] || probe='--quiet --s3 https://balancer:3900'
	if ! greeting=$(hangar init cluster --meta "$(wanted meta)" --blocks "$(wanted blocks)" $probe </dev/null); then
		"${compose[@]}" logs --no-color --tail 3 gateway balancer >&2
		exit 1
	fi
	resize
	start_others
	: "${greeting:=The cluster is ready. Its endpoints and first key are in ${secrets#"$caller"/}/credentials.json.}"
	sed '/^Some nodes have no role/,$d' <<<"$greeting" # that advice is from before the resize
	[[ ! ${PRUNE:-$(setting HANGAR_APPLY_PRUNE)} =~ ^(yes|true)$ ]] || prune=--prune
	apply $prune
}

restore_control() {
	say "Stopping all services but NATS"
	quietly "${compose[@]}" stop gateway
	quietly "${compose[@]}" stop admin-{1,2} $(nodes meta 1 "$(defined meta)") $(nodes blocks 1 "$(defined blocks)")
	say "Restoring the control state"
	"${compose[@]}" run --rm -T restore </dev/null || fail "Nothing was restored. make up restarts the stopped services."
}

case ${1:-} in
start)
	prepare
	start
	;;
restore-control)
	prepare
	restore_control
	start
	;;
stop)
	say "Stopping the containers; data and secrets are kept"
	quietly "${compose[@]}" --profile observability down --remove-orphans
	;;
delete)
	say "Deleting the containers with their data and secrets"
	quietly "${compose[@]}" --profile observability down --remove-orphans --volumes
	for volume in $(docker volume ls --quiet --filter "label=com.docker.compose.project=$project" | grep -E '_(meta|blocks)-[0-9]+$'); do
		quietly docker volume rm "$volume" # of a decommissioned node
	done
	# secrets/shared stays: its keys may still be needed to restore a backup.
	rm -rf .env generated.yaml zones.yaml ../observability/added-nodes.yml \
		"$secrets"/{ca.crt,ca.key,credentials.json,nats,gateway,balancer,admin,meta,blocks}
	;;
*)
	echo "usage: $0 start|restore-control|stop|delete" >&2
	exit 2
	;;
esac
