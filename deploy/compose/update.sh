# shellcheck shell=bash
# shellcheck disable=SC2046,SC2086,SC2154 # part of cluster.sh
# The rolling update. Compose decides which containers have changed, and Hangar decides whether a zone
# may stop and when it is back. docs/operations/compose.md shows the same steps as plain commands.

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

# healthy CONTAINER runs the health check now, because Docker's last result may be outdated.
healthy() { docker exec "$1" $(inspect "$1" 'join .Config.Healthcheck.Test " "' | cut -d ' ' -f 2-) >/dev/null 2>&1; }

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

# balancer COMMAND runs haproxy.sh, if the balancer serves.
balancer() { [ -z "$balancer_id" ] || docker exec "$balancer_id" bash /etc/haproxy/haproxy.sh "$@"; }

# update_gateways starts new gateways beside the old ones, and then moves all requests at once.
# They must not serve side by side: a gateway without the root key cannot read encrypted objects.
update_gateways() {
	local count old new id
	count=$(setting HANGAR_GATEWAYS 2)
	for id in $(containers gateway); do if failed "$id"; then remove "$id"; fi; done
	old=$(containers gateway)
	balancer_id=$(containers balancer)
	balancer resume >/dev/null 2>&1 || balancer_id= # it is stopped
	if [ -z "$old" ] || unchanged gateway; then return; fi

	say "Updating the gateways"
	trap 'balancer resume' EXIT
	[ -z "$balancer_id" ] || docker exec "$balancer_id" bash -c "$(<hold-gateways.sh)"
	up --no-recreate --scale gateway=$((count + $(wc -w <<<"$old"))) gateway
	new=$(containers gateway | grep -vxF "$old")
	if ! await_healthy $new || ! await balancer switch "$count"; then
		remove $new
		fail 'The new gateways did not become ready. The old ones keep serving.'
	fi

	remove $old
	balancer resume
	trap - EXIT
}
