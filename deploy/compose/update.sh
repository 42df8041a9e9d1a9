# shellcheck shell=bash
# shellcheck disable=SC2046,SC2086,SC2154 # part of cluster.sh
# The rolling update. Compose decides which containers have changed, and Hangar decides whether a zone
# may stop and when it is back. docs/reference/compose.md shows the same steps as plain commands.

# update follows the order of docs/guide/upgrade.md.
update() {
	local service zone
	for service in $(here nats-{1,2,3}); do replace "$service"; done

	for service in $(here admin-{2,1}); do
		if unchanged "$service"; then continue; fi
		say "Updating $service"
		up "$service"
		await_healthy $(containers "$service")
	done

	update_balancer
	update_gateways
	for zone in $(printf '%s\n' $storage | cut -d - -f 2 | sort -nu); do
		replace $(printf '%s\n' $storage | grep -e "-$zone\$")
	done
}

# unchanged SERVICE... succeeds if Compose would keep the running containers. Before 2.18 it has no dry
# run, so every step runs.
unchanged() {
	local plan
	plan=$("${compose[@]}" --dry-run up --no-start "$@" 2>&1 </dev/null) || return
	[[ $plan == *' Running'* && $plan != *' Recreate'* ]]
}

# replace SERVICE... updates services of one zone.
replace() {
	if handing_over || unchanged "$@"; then return; fi
	say "Updating $*"
	require_stoppable "$1"
	up "$@"
	await_back "$@"
}

# zone_of SERVICE prints the zone of a storage node, or of the nodes beside a NATS server.
zone_of() { inspect "$(containers "${1/nats/meta}")" 'join .Config.Env "\n"' | sed -n 's/^HANGAR_ZONE=//p'; }

# require_stoppable SERVICE also passes once all zones are up, because a cluster with fewer than three
# replicas can never do better. It asks inside the network: the published admin port may be changing.
require_stoppable() {
	if several_hosts && ! growing; then require_other_hosts; fi
	if hangar_in_container zone can-stop "$(zone_of "$1")" >/dev/null 2>&1; then return; fi
	quietly hangar_in_container zone wait --timeout "${wait}s" ||
		fail "Stopping $1 could interrupt requests. Bring back the missing replicas, and run make up again."
}

await_back() {
	await_healthy $(containers "$@") && quietly hangar_in_container zone wait "$(zone_of "$1")" --timeout "${wait}s"
}

# check_health CONTAINER runs the health check now, because Docker's last result may be outdated.
check_health() { docker exec "$1" $(inspect "$1" 'join .Config.Healthcheck.Test " "' | cut -d ' ' -f 2-) 2>&1; }

healthy() { check_health "$1" >/dev/null; }

# await COMMAND... repeats a command until it succeeds, for at most WAIT seconds.
await() {
	local deadline=$((SECONDS + wait))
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
		deadline=$((SECONDS + wait)) restarts=$(inspect "$id" .RestartCount)
		while ((SECONDS < deadline && $(inspect "$id" .RestartCount) < restarts + 2)); do
			if healthy "$id"; then continue 2; fi
			sleep 1
		done
		log=$(docker logs --tail 5 "$id" 2>&1)
		echo "$log" >&2
		case $log in
		*/data*'permission denied'*) echo 'Check that its disk is mounted. For a new disk, see "Replace a lost disk or host" in docs/guide/compose-changes.md.' ;;
		*'permission denied'*) echo "The containers run as user $(setting HANGAR_UID 65532), who needs access to this file." ;;
		esac >&2
		echo "$(inspect "$id" 'slice .Name 1') is not healthy, so no further container is replaced. Fix the cause, and run make up again." >&2
		return 1
	done
}

# failed CONTAINER succeeds if Docker's last result and a new check agree that it does not serve.
# One check alone may time out on a busy host.
failed() { [ "$(inspect "$1" '.State.Status}}/{{.State.Health.Status')" != running/healthy ] && ! healthy "$1"; }

# start_failed SERVICE... comes before any replacement: after a failed update, a second zone must not stop.
start_failed() {
	local service id down=
	for service; do
		id=$(containers "$service")
		if [ -z "$id" ] || failed "$id"; then down+=" $service"; fi
	done
	[ -n "$down" ] || return 0
	say "Starting$down"
	up $down
	await_healthy $(containers $down)
}

# restart_dead_disk restarts the zone whose nodes fail the health check "disk". A running container keeps
# the old disk, even if another one is mounted at its path.
restart_dead_disk() {
	local id service zones
	zones=$(members hangar --filter status=running | while read -r id service; do
		[[ $service =~ ^(nats|meta|blocks)-[0-9]+$ && $(check_health "$id") =~ \"disk\":\"([^\"]*) ]] || continue
		[[ ${BASH_REMATCH[1]} == ok || ${BASH_REMATCH[1]} == 'does not answer' ]] || echo "${service#*-}"
	done | sort -nu | paste -sd ' ' -)
	[ -n "$zones" ] || return 0
	# The open files of these processes may be the last replicas.
	[[ $zones != *' '* ]] || fail "The disks of the zones $zones have failed. No container was restarted. See hangar status, and docs/guide/recovery.md."

	say "Restarting the nodes of zone $zones, whose disk has failed"
	set -- $(containers "(nats|meta|blocks)-$zones")
	quietly docker restart -t 10 "$@"
	await_healthy "$@"
}

# balancer COMMAND runs this version of haproxy.sh, if the balancer serves. Its own copy may be older.
balancer() { [ -z "$balancer_id" ] || docker exec "$balancer_id" bash -c "$(<haproxy.sh)" haproxy.sh "$@"; }

# update_balancer comes before the gateways, which may need its new ports to order certificates.
update_balancer() {
	[ -n "$(containers balancer)" ] && ! unchanged balancer || return 0
	say "Updating the balancer, which refuses connections if it is replaced"
	up balancer
	balancer_id=$(containers balancer)
	await balancer resume 2>/dev/null || fail "The balancer does not start. See: docker compose logs balancer"
}

# showing_drain COMMAND... prints the progress of the gateways that the command stops.
showing_drain() {
	local id followers=() status=0
	for id in $(containers gateway); do
		docker logs --follow --tail 0 "$id" > >(print_drain "$(inspect "$id" 'slice .Name 1')") 2>&1 &
		followers+=($!)
	done
	"$@" || status=$?
	((${#followers[@]} == 0)) || kill "${followers[@]}" 2>/dev/null || true # some have ended with their container
	return $status
}

print_drain() {
	local line
	while read -r line; do
		[[ $line =~ draining.*transfers[\":=]+([0-9]+).*timeout[\":=]+([0-9hms]+) ]] || continue
		echo "$1 waits for its transfers: ${BASH_REMATCH[1]} running, ${BASH_REMATCH[2]} until they are cut"
	done
}

# await_transfers CONTAINER waits up to an hour for gateways of release 1.3, which do not wait by themselves.
await_transfers() {
	local count deadline=$((SECONDS + 3600))
	[[ -n $balancer_id && $(inspect "$1" .Config.Env) != *HANGAR_S3_DRAIN_TIMEOUT=* ]] || return 0
	while count=$(balancer held) && ((count > 0 && SECONDS < deadline)); do
		echo "The old gateways finish their requests: $count running"
		sleep 5
	done
}

# update_gateways starts new gateways beside the old ones, and then moves all requests at once.
# They must not serve side by side: a gateway without the root key cannot read encrypted objects.
update_gateways() {
	local count old new id
	count=$(setting HANGAR_GATEWAYS 2)
	for id in $(containers gateway); do if failed "$id"; then showing_drain remove "$id"; fi; done
	old=$(containers gateway)
	balancer_id=$(containers balancer)
	balancer resume >/dev/null 2>&1 || balancer_id= # it is stopped
	if [ -z "$old" ] || unchanged gateway; then return; fi

	say "Updating the gateways"
	trap 'balancer resume' EXIT
	balancer hold
	up --no-recreate --scale gateway=$((count + $(wc -w <<<"$old"))) gateway
	new=$(containers gateway | grep -vxF "$old")
	if ! await_healthy $new || ! await balancer switch "$count"; then
		remove $new
		fail 'The new gateways did not become ready. The old ones keep serving.'
	fi

	await_transfers $old
	showing_drain remove $old
	balancer resume
	trap - EXIT
}
