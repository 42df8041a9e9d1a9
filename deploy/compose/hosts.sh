# shellcheck shell=bash
# shellcheck disable=SC2034,SC2046,SC2086,SC2154 # part of cluster.sh
# Spreads the cluster over the three hosts of HANGAR_ZONE_HOSTS. Each host runs the services nats-1,
# meta-1, blocks-1 and admin-1 for its own zone, which zone.yaml configures. RETIRED_SERVICES lists the
# services that do not run on this host.

join_file=hangar-join.tar
host_ports='the ports 4222, 6222, 3906 and 3907'
handover_timeout=30d # it waits for the operator, or for a transfer of all data

# handing_over succeeds between the stop of a zone's NATS server and the end of its move. No other
# NATS server or zone may stop meanwhile.
handing_over() { (($(here nats-{2,3} | wc -l) != $(here meta-{2,3} | wc -l))); }

# shared_settings prints the lines of .env for the other hosts. Only one host runs backups.
shared_settings() {
	local name value
	for name in HANGAR_ZONE_HOSTS HANGAR_HOSTS HANGAR_{S3,K2V,WEB,ADMIN}_PORT HANGAR_TLS_DOMAIN HANGAR_ACME_{DIRECTORY,CA,HTTP_PORT} \
		$(stored_names | grep -xF "$(passed '[a-z]*')"); do
		value=$(stored "$name")
		case $name=$value in
		"$name=" | HANGAR_BACKUP_* | HANGAR_BLOCKS_DATA_DIRS=* | *=http://otel-collector:*) ;;
		HANGAR_CONSOLE_S3_URL=*) [ "$value" = "$(stored DERIVED_S3_URL)" ] || echo "$name=$value" ;;
		*) echo "$name=$value" ;;
		esac
	done

	for name in HANGAR_{S3,WEB,ADMIN}_BIND; do
		case $(stored $name) in
		0.0.0.0) echo "$name=0.0.0.0" ;;
		"$(zone_bind)") echo "$name=own-address" ;;
		esac
	done
	if growing; then echo AWAIT_HANDOVER=yes; fi
}

# write_join_file reads the secrets through Docker, because some belong to the containers' user.
write_join_file() (
	umask 077
	shared_settings >"$secrets/hosts.env"
	id=$(docker create --volume "$secrets:/secrets:ro" "$image")
	docker cp "$id:/secrets" - >$join_file.new
	mv $join_file.new $join_file
	quietly docker rm "$id"
)

print_join_commands() {
	echo "Copy ${PWD#"$caller"/}/$join_file, which holds all secrets, to the other hosts. There, run:"
	echo "  on $(zone_host 2):  make up JOIN=$join_file ZONE=2"
	echo "  on $(zone_host 3):  make up JOIN=$join_file ZONE=3"
	if grep -qs HANGAR_ compose.override.y*ml; then warn 'The join file lacks the settings of the override file. Copy that file too.'; fi
}

# retire SERVICE... removes the containers, and keeps them from starting again. Their data stays.
retire() {
	store RETIRED_SERVICES "$(printf '%s\n' $(stored RETIRED_SERVICES | tr , ' ') "$@" | sort -u | paste -sd , -)"
	./generate.sh 3 3
	save_placement
	remove $(containers "$@")
}

# hand_over ZONE runs on the first host, while take_over runs on the zone's new host. The new NATS server
# is empty and has the name of the old one. So it must start after the old one has stopped, and catch up
# before the next is replaced. The role of its block node tells the new host that the old one has stopped.
hand_over() {
	local zone=$1
	say "Waiting for make up on $(zone_host "$zone")"
	quietly hangar node wait "meta-host$zone" "blocks-host$zone" --timeout $handover_timeout

	say "Moving zone $zone to $(zone_host "$zone")"
	handing_over || require_stoppable "nats-$zone"
	retire "nats-$zone" admin-2
	await_healthy $(containers 'nats-.')
	hangar layout resize --yes --{add,fit}="meta-host$zone,blocks-host$zone" --remove "meta-$zone,blocks-$zone" </dev/null

	until nats_responds "$(zone_host "$zone")"; do sleep 3; done
	quietly hangar zone wait --timeout $handover_timeout
	retire "meta-$zone" "blocks-$zone"
	echo "Zone $zone has moved. The old data of nats-$zone, meta-$zone and blocks-$zone on this host is no longer needed."
}

take_over() {
	local port
	for port in 4222 6222; do
		listens "$(zone_host 1)" $port || fail "$(zone_host 1):$port is unreachable. Open $host_ports between the hosts, and run make up again."
	done

	up admin-1 meta-1 blocks-1
	await_healthy $(containers admin-1 meta-1 blocks-1)
	say "Waiting for make up on $(zone_host 1) to hand over zone $(own_zone)"
	quietly hangar node wait --in-layout "blocks-host$(own_zone)" --timeout $handover_timeout

	store AWAIT_HANDOVER ''
	./generate.sh 3 3
	save_placement
	up nats-1
	await_healthy $(containers nats-1)
}

# grow moves the zones 2 and 3 of a cluster that began on one host.
grow() {
	local node
	write_join_file
	print_join_commands
	for node in $(here meta-2 meta-3); do hand_over "${node#*-}"; done

	storage='meta-1 blocks-1'
	update
}

# listens HOST PORT succeeds if the port accepts a connection.
listens() { timeout 3 bash -c ": </dev/tcp/$1/$2" 2>/dev/null; }

# nats_responds HOST reads the server's greeting, because a forwarder also accepts without a server.
nats_responds() { timeout 5 bash -c "read -r </dev/tcp/$1/4222" 2>/dev/null; }

# silent_hosts prints the other hosts whose NATS server is unreachable.
silent_hosts() {
	local host
	for host in $(other_hosts); do nats_responds "$host" || echo "$host"; done
}

# require_other_hosts finds a firewall that blocks one direction, which NATS hides until it blocks both.
require_other_hosts() {
	[ -z "$(silent_hosts)" ] ||
		fail "No response from: $(silent_hosts | paste -sd ' ' -). Start that host, or open $host_ports in its firewall, and run make up again."
}

# needs_all_hosts succeeds for a new cluster, whose first layout must include every zone.
needs_all_hosts() { [ -z "${silent:-}" ] && [[ $(hangar layout show --json 2>/dev/null </dev/null) != *$'\n  "version": '[1-9]* ]]; }

# start_host returns if enough hosts run: all three for a new cluster, and later two. Otherwise it leaves
# this host's containers waiting for the others, and exits.
start_host() {
	local member
	if growing; then return; fi
	if [ -n "$(setting AWAIT_HANDOVER)" ]; then
		take_over
		return
	fi

	# A copy of the control state shows that this host was part of a running cluster. This check comes
	# first, because a host that joins at the same time can complete the cluster at any moment.
	member=$("${compose[@]}" run --rm -T --entrypoint bash check-volumes -c '[ ! -f /data/control.export ] || echo yes' </dev/null 2>/dev/null) ||
		fail 'The volume of admin-1 could not be read. For the cause, run: docker compose run --rm check-volumes'

	# Of two hosts that start at the same time, at least one must see the other.
	nats_responds "$(zone_bind)" || up nats-1
	await nats_responds "$(zone_bind)" || fail "NATS does not respond on $(zone_bind):4222. See: docker compose logs forward-nats nats-1"

	silent=$(silent_hosts | paste -sd ' ' -)
	[ -n "$silent" ] || return 0
	if [[ $silent != *' '* && $member == *yes* ]]; then return; fi

	say "Starting zone $(own_zone)"
	start_remaining
	if [[ $member == *yes* ]]; then fail "Zone $(own_zone) has started, but cannot serve until another host runs. No response from: $silent."; fi

	echo "Zone $(own_zone) has started, and waits for: $silent. The hosts need $host_ports of each other."
	[ -z "${APPLY:-$(setting HANGAR_APPLY_FILE)}" ] || warn 'Buckets and keys were not applied. Repeat this command once all hosts run.'
	if (($(own_zone) == 1)); then
		write_join_file
		print_join_commands
	fi
	exit
}

# finish_host runs once the cluster serves. Every host keeps a join file, so that any other can be replaced.
finish_host() {
	await listens "$(zone_bind)" 3907 || fail "Nothing listens on $(zone_bind):3907. See: docker compose logs forward-storage"

	# Before the last handover, only the first host's file makes a new host wait for its turn.
	if (($(own_zone) != 2)) || hangar node wait --in-layout blocks-host3 --timeout 0s >/dev/null 2>&1; then write_join_file; fi
	if [ "$(setting HANGAR_S3_BIND)" = 0.0.0.0 ]; then echo "Other machines reach S3 on this host at $(stored DERIVED_S3_URL)."; fi
}
