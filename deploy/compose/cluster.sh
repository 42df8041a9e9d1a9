#!/usr/bin/env bash
# Runs Docker Compose for make up, restore-control, down and clean. It also works without make:
#
#   [OPTION=VALUE...] cluster.sh up|restore-control|stop|delete
#
# The YAML files and .env describe the deployment. This script only orders the steps to get there
# without downtime, and ends with a plain `docker compose up -d`. Read start first.
#
#   settings.sh, host-settings.sh   check the options, and record them in .env (env.sh)
#   generate.sh                     selects the Compose files
#   images.sh                       builds the images
#   update.sh                       the rolling update
#   disks.sh, hosts.sh              move zones to other disks and hosts
#   project.sh                      keeps clear of other applications' containers, volumes and networks
#
# VERBOSE=yes shows the commands with their output.
#
# shellcheck disable=SC2034,SC2046,SC2086,SC2154 # the parts share variables, and lists are split on purpose
set -euo pipefail

# make runs settings.sh itself, before it compiles, and then calls start.
if [ "${1:-}" = up ]; then
	"$(dirname "$0")/settings.sh"
	set -- start
fi

caller=$PWD
bin=${BIN:-bin}
[[ $bin == /* ]] || bin=$caller/$bin
cd "$(dirname "$0")"
for part in env project images update disks hosts; do
	# shellcheck source=/dev/null
	. ./$part.sh
done

# Pruning deletes keys and buckets, so it is never taken from .env.
prune=
[[ ! ${PRUNE:-${HANGAR_APPLY_PRUNE:-}} =~ ^(yes|true)$ ]] || prune=--prune

# settings.sh has recorded the environment in .env, with absolute paths and without empty values.
if [[ ${1:-} == start || ${1:-} == restore-control ]]; then
	for name in $(stored_names); do if storable "${!name:-}"; then unset "$name"; fi; done
	for name in $(passed '[a-z]*'); do [ -n "${!name:-}" ] || unset "$name"; done
fi

# The command line must reach this cluster, whichever one the operator's shell is set up for.
unset HANGAR_ADMIN_ENDPOINT HANGAR_ADMIN_TOKEN HANGAR_ADMIN_TOKEN_FILE

project=$(setting COMPOSE_PROJECT_NAME "$(previous_project)")
wait=${WAIT:-300}
image=$(setting HANGAR_IMAGE hangar-cluster):$(setting HANGAR_TAG latest)
secrets=$(setting HANGAR_SECRETS secrets)
[[ $secrets == /* ]] || secrets=$PWD/$secrets
observers='otel-collector jaeger prometheus grafana forward-traces'
# To Compose, another application's containers in the same project are orphans.
export COMPOSE_REMOVE_ORPHANS=false COMPOSE_IGNORE_ORPHANS=true
compose=(docker-compose)
if docker compose version >/dev/null 2>&1; then compose=(docker compose); fi

say() { printf '\033[1m==> %s\033[0m\n' "$1"; }

# quietly runs a command, and prints its output if it fails.
quietly() {
	if [ "${VERBOSE:-}" = yes ]; then
		echo "+ $*"
		"$@" </dev/null
		return
	fi
	local output
	output=$("$@" 2>&1 </dev/null) && return
	printf '%s\n\n%s failed.\n' "$output" "$*" >&2
	return 1
}

up() { quietly "${compose[@]}" up -d "$@"; }

hangar_in_container() { "${compose[@]}" run --rm -T hangar "$@" </dev/null; }

# hangar runs the command line on the host if make has compiled it, and else in a container.
hangar() {
	if [ "${PREBUILT:-}" = yes ]; then
		(cd "$caller" && "$bin/hangar" --data "${secrets#"$caller"/}" "$@")
	else
		hangar_in_container "$@"
	fi
}

inspect() { docker inspect --format "{{$2}}" "$1"; }

remove() {
	(($# > 0)) || return 0
	record_volumes "$@"
	quietly docker stop "$@"
	quietly docker rm --volumes "$@" # only anonymous volumes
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

# checksum PATH... sums up the content of files and directories.
checksum() { find -L "$@" -type f | LC_ALL=C sort | tr '\n' '\0' | xargs -0 cat | cksum | cut -d ' ' -f 1; }

# apply FLAG... applies the file of buckets and keys, if there is one.
apply() {
	local file=${APPLY:-$(setting HANGAR_APPLY_FILE)}
	[ -n "$file" ] || return 0
	[ "${PREBUILT:-}" = yes ] || fail 'APPLY needs Go. Without it, run: docker compose run --rm -T hangar apply - <FILE'
	hangar apply "$file" "$@"
}

observed() { [[ $(setting COMPOSE_PROFILES) == *observability* ]]; }

prepare() {
	apply --check >/dev/null
	./generate.sh "$(defined meta)" "$(defined blocks)"
	check_neighbours
	remove_refused_start
	choose_subnet

	# These become labels, so that Compose replaces a container whose files have changed.
	store HANGAR_COLLECTOR_FILES "$(checksum ../observability/otel-collector.yaml)"
	store HANGAR_JAEGER_FILES "$(checksum ../observability/jaeger.yaml)"
	store HANGAR_PROMETHEUS_FILES "$(checksum ../observability/*.yml)"
	store HANGAR_GRAFANA_FILES "$(checksum ../observability/{grafana,dashboards})"
	store HANGAR_GATEWAY_FILES "$(fingerprint gateway)-$(checksum nsswitch.conf)"
	store HANGAR_ADMIN_FILES "$(fingerprint admin)"
	store HANGAR_BACKUP_FILES "$(fingerprint backup)"
	if several_hosts; then store ZONE_FILES "$(checksum forwarder.cfg)"; fi
	store HANGAR_BALANCER_FILES '' # of release 1.3
	build_images
	storage=$(here $(nodes meta 1 "$(wanted meta)") $(nodes blocks 1 "$(wanted blocks)"))
	mkdir -p "$secrets/shared"
	place_new_nodes
	save_placement

	say "Preparing certificates and passwords in ${secrets#"$caller"/}"
	# settings.sh has checked the volumes, so this only records the project.
	HANGAR_START_EMPTY=yes quietly "${compose[@]}" run --rm -T check-volumes
	up renew || fail "$("${compose[@]}" logs --no-color --tail 10 secrets)" # it waits for the service secrets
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
		for node in $placed; do [[ "$add " != *" $node "* ]] || flags+=(--fit "$node"); done
		hangar layout resize --yes "${flags[@]}" </dev/null
		remove $(containers $leaving)
		./generate.sh "$(wanted meta)" "$(wanted blocks)"
	fi
	store HANGAR_LAYOUT_NODES "$counts"
}

start() {
	local running greeting probe='' expected=(--meta "$(wanted meta)" --blocks "$(wanted blocks)")
	running=$(members hangar --filter status=running | awk '$2 ~ /^((nats|admin|meta|blocks)-[0-9]+|gateway)$/')
	if several_hosts; then start_host; fi
	restart_dead_disk
	start_failed $(here nats-{1,2,3}) # first, so that each process connects to the server of its zone
	start_failed $(here admin-{1,2}) $storage
	[ -z "$running" ] || update

	showing_drain up gateway balancer

	say "Waiting for the cluster"
	if several_hosts && ! needs_all_hosts; then expected=(--meta 2 --blocks 2); fi
	[ "${PREBUILT:-}" = yes ] || probe='--quiet --s3 https://balancer:3900'
	if ! greeting=$(hangar init cluster --disks "${expected[@]}" --wait "${wait}s" $probe </dev/null); then
		"${compose[@]}" logs --no-color --tail 3 gateway balancer >&2
		exit 1
	fi
	await_healthy $(containers gateway)

	resize
	move_nodes
	if growing; then grow; fi
	start_remaining
	if several_hosts; then finish_host; fi

	hangar status </dev/null || warn 'The status is unavailable.'
	: "${greeting:=The cluster is ready. Its endpoints and first key are in ${secrets#"$caller"/}/credentials.json.}"
	sed '/^Some nodes have no role/,$d' <<<"$greeting" # that advice is from before the resize
	hangar zone wait --timeout 10s </dev/null >/dev/null ||
		warn 'A zone is not fully up. If its data is gone, see "Replace a lost disk or host" in docs/guide/compose-changes.md.'
	apply $prune
}

# start_remaining starts backups, monitoring and the services of the override file.
start_remaining() {
	[ "${OBSERVE:-}" != no ] || remove $(containers $observers)
	up
}

restore_control() {
	say "Stopping all services but NATS"
	quietly "${compose[@]}" stop --timeout 60 gateway
	quietly "${compose[@]}" stop admin-{1,2} $(nodes meta 1 "$(defined meta)") $(nodes blocks 1 "$(defined blocks)")
	say "Restoring the control state"
	"${compose[@]}" run --rm -T restore </dev/null || fail "Nothing was restored. make up restarts the stopped services."
}

# check_owner fails if the project's cluster belongs to another copy of a release's archive.
check_owner() {
	[[ -n $project && -n $(setting REQUIRE_SECRETS) ]] || return 0
	if ! has_secrets && has_volumes "$(setting HANGAR_VOLUME_PREFIX "$project")"; then
		quietly "${compose[@]}" run --rm -T check-volumes
	fi
}

# stop does not use docker compose down, which selects containers by project and service name only.
stop() {
	docker version >/dev/null # fail without an engine, instead of finding no containers
	[ -n "$project" ] || return 0

	remove $(containers balancer backup renew)
	remove $(containers gateway)
	remove $(members hangar | awk '$2 !~ /^(nats|forward)-/ {print $1}')
	remove $(members hangar | cut -d ' ' -f 1)
	remove_networks
	remove_refused_start
}

# confirm_deletion asks on a terminal only, so that scripts need no answer.
confirm_deletion() {
	local answer
	[[ -t 0 && -n $project ]] || return 0
	echo "This permanently deletes all buckets and objects of the cluster \"$project\", and its secrets." >&2
	read -r -p "To continue, type its name: " answer || true
	[ "$answer" = "$project" ] || fail 'Nothing was deleted.'
}

case ${1:-} in
start)
	prepare
	start
	;;
restore-control)
	if several_hosts; then fail 'On three hosts, restore the control state as in docs/reference/recovery.md.'; fi
	prepare
	restore_control
	start
	;;
stop)
	check_owner
	say "Stopping the containers; data and secrets are kept"
	stop
	;;
delete)
	check_owner
	confirm_deletion
	say "Deleting the containers with their data and secrets"
	stop
	[ -z "$project" ] || remove_volumes
	clear_directories
	# secrets/shared stays: its keys may still be needed to restore a backup.
	rm -rf .env generated{,-v1,-host}.yaml zones.yaml hangar-join.tar ../observability/{added-nodes,generated-host}.yml \
		"$secrets"/{ca.crt,ca.key,credentials.json,project,placement.env,hosts.env,nats,gateway,balancer,admin,meta,blocks}
	;;
*)
	echo "usage: $0 up|restore-control|stop|delete" >&2
	exit 2
	;;
esac
