#!/usr/bin/env bash
# Checks the options of make up and the settings in the environment, and records them in .env, so
# that later runs and docker compose use the same ones. It changes nothing if a check fails.
# shellcheck disable=SC2034 # the variables are read by name
set -euo pipefail
caller=$PWD
cd "$(dirname "$0")"
# shellcheck source=/dev/null
. ./env.sh
# shellcheck source=/dev/null
. ./project.sh
# shellcheck source=/dev/null
. ./host-settings.sh

refuse() { fail "$1" 'Nothing was changed.'; }

known=$({
	passed '[a-z]*'
	grep -ohE '\$\{(HANGAR|BACKUP)_[A-Z0-9_]+' compose*.y*ml | cut -c 3-
	printf '%s\n' HANGAR_S3_HOST HANGAR_ZONES HANGAR_META_NODES HANGAR_BLOCK_NODES HANGAR_APPLY_FILE HANGAR_VOLUME_PREFIX \
		HANGAR_HOST_ZONE HANGAR_ZONE_BIND HANGAR_ZONE_PORTS RETIRED_SERVICES AWAIT_HANDOVER DERIVED_S3_URL COMPOSE_PROJECT_NAME COMPOSE_PROFILES
	{ stored_names && compgen -e; } | sed -n '/^HANGAR_ZONE_[1-9][0-9]*_DIR$/p'
} | sort -u)

# An ignored setting is dangerous: with a misspelt root key, objects are stored in plaintext. But
# the variable may also be meant for another command, so only STRICT=yes refuses it.
check_names() {
	local name report=warn cli='^HANGAR_(ADMIN_ENDPOINT|ADMIN_TOKEN(_FILE)?|K2V_ENDPOINT|TEST_.*|LONG|IMAGES(_TAG)?)$'
	[ "${STRICT:-}" != yes ] || report=refuse

	for name in $(stored_names) $(compgen -e | grep -Ev "$cli"); do
		[[ $name == HANGAR_* && ! $name =~ ^HANGAR_(LAYOUT_NODES|BALANCER_FILES|APPLY_PRUNE|START_EMPTY)$ ]] || continue
		grep -qx "$name" <<<"$known" || grep -qsw "$name" compose.override.y*ml ||
			$report "No container takes $name from .env or the environment. Check its spelling, or see \"Settings\" in docs/reference/compose.md."
	done

	[ -z "${HANGAR_ADMIN_TOKEN:-}" ] || grep -qsF -f <(printf '%s\n' "$HANGAR_ADMIN_TOKEN") "$(setting HANGAR_SECRETS secrets)/credentials.json" ||
		warn 'HANGAR_ADMIN_TOKEN does not set the token of this cluster. To replace that, run: docker compose exec cli hangar admin-token rotate'
	[ -z "$(stored HANGAR_APPLY_PRUNE)" ] ||
		warn 'HANGAR_APPLY_PRUNE in .env is ignored, because release 1.1 stored it there unasked. To prune, pass PRUNE=yes to each run.'
}

# The project name selects the volumes, and the user id owns them. A cluster that docker compose
# started by itself keeps the defaults that it was created with.
identify() {
	local previous volumes owner=$EUID
	previous=$(previous_project)
	project=$(setting COMPOSE_PROJECT_NAME "${previous:-hangar}")
	volumes=$(setting HANGAR_VOLUME_PREFIX "$project")
	previous=$(stored HANGAR_VOLUME_PREFIX | grep . || echo "$previous")

	if has_secrets && has_volumes "$volumes"; then owner=0; fi
	[ -z "$(setting HANGAR_IMAGE)" ] || owner=0 # new volumes take their owner from the image
	((owner != 0)) || owner=65532
	COMPOSE_PROJECT_NAME=$project
	HANGAR_UID=$(setting HANGAR_UID $owner)
	[[ -z $(setting HANGAR_IMAGE) || $HANGAR_UID == 65532 ]] ||
		refuse "HANGAR_IMAGE needs HANGAR_UID=65532, but this cluster belongs to user $HANGAR_UID. Unset HANGAR_IMAGE to build an image for that user."

	if [[ -n $previous && $previous != "$volumes" && ${HANGAR_START_EMPTY:-} != yes ]]; then
		# Volumes that exist may still be empty: a refused docker compose up creates them.
		if ! has_volumes "$volumes" || [[ $volumes == hangar && -z $(stored HANGAR_UID) ]]; then
			refuse "This cluster's data is in the volumes ${previous}_*, not ${volumes}_*. See \"The project name\" in docs/reference/compose.md."
		fi
	fi
	if [ "$volumes" != "$project" ] && [ -n "$(project=$volumes containers '.*')" ]; then
		refuse "The cluster still has containers in the project \"$volumes\". Run make down first."
	fi
	if has_secrets && ! has_volumes "$volumes"; then warn "There are secrets, but no volumes ${volumes}_*. The nodes start empty."; fi
}

# check_zones KIND NAME OPTION refuses to decommission nodes for a lower ZONES without
# DECOMMISSION=yes. META and BLOCKS ask for it explicitly.
check_zones() {
	local count
	count=$(wanted "$1")
	((count < $(defined "$1"))) || return 0
	[[ -z $3 && ${DECOMMISSION:-} != yes && $(stored "$2") != "$count" ]] || return 0
	[[ -n ${ZONES:-} || -z $(setting "$2") ]] || return 0

	refuse "There are $(defined "$1") zones. To move their data to the first $count and remove the others, run: make up ZONES=$count DECOMMISSION=yes"
}

# s3_host prints the host name for share links. The console replaces a wildcard with its own host.
s3_host() {
	local host
	host=$(setting HANGAR_S3_BIND)
	if [[ $host == 0.0.0.0 || $host == '[::]' ]] && several_hosts; then host=$(zone_host "$(own_zone)"); fi
	setting HANGAR_TLS_DOMAIN "$(setting HANGAR_S3_HOST "${host:-127.0.0.1}")" | cut -d , -f 1
}

translate_options() {
	local host url others
	[ -z "${SCALE:-}" ] || HANGAR_GATEWAYS=$SCALE
	[ -z "${META:-${ZONES:-}}" ] || HANGAR_META_NODES=${META:-$ZONES}
	[ -z "${BLOCKS:-${ZONES:-}}" ] || HANGAR_BLOCK_NODES=${BLOCKS:-$ZONES}
	if [ -n "${HOSTS:-}" ]; then
		HANGAR_HOSTS=$(tr -s ' ,' , <<<"$HOSTS")
		host=${HANGAR_HOSTS%%,*} # the name in the console's share links
		[[ $host != *:* ]] || host="[$host]"
		[[ $host == \** ]] || HANGAR_S3_HOST=$host
	fi
	# The console's URL follows the host and the port, unless the operator has set another one.
	url=$(setting HANGAR_CONSOLE_S3_URL)
	if [[ -z $url || $url == "$(stored DERIVED_S3_URL)" ]]; then
		DERIVED_S3_URL=https://$(s3_host):$(setting HANGAR_S3_PORT 3900)
		HANGAR_CONSOLE_S3_URL=$DERIVED_S3_URL
	fi
	others=$(setting COMPOSE_PROFILES | sed -E 's/(^|,)observability//; s/^,//')
	case ${OBSERVE:-} in
	'') ;;
	yes)
		COMPOSE_PROFILES=${others:+$others,}observability
		url=$(setting OTEL_EXPORTER_OTLP_ENDPOINT)
		if [[ -n $url && $url != http://otel-collector:* ]]; then
			echo 'Traces still go to your collector, so Jaeger stays empty. To use Jaeger instead, run: make up OTEL_EXPORTER_OTLP_ENDPOINT= OBSERVE=yes'
		elif (($(own_zone) == 1)); then
			OTEL_EXPORTER_OTLP_ENDPOINT=http://otel-collector:4318
		fi
		;;
	no)
		COMPOSE_PROFILES=$others
		[[ $(setting OTEL_EXPORTER_OTLP_ENDPOINT) != http://otel-collector:* ]] || OTEL_EXPORTER_OTLP_ENDPOINT=
		;;
	*) refuse "OBSERVE=$OBSERVE: use yes or no." ;;
	esac
	BACKUP_MOUNT=$(setting HANGAR_BACKUP_TO | sed -n '/^\//p')
}

# See save_placement in env.sh.
check_placement() {
	local file
	file=$(setting HANGAR_SECRETS secrets)/placement.env
	[[ ! -f $file || -n $(stored PLACEMENT_SAVED) ]] ||
		refuse ".env no longer says on which disks or hosts the data is. To restore that, run in $PWD: cat $file >>.env"
}

check_zone_directory() {
	local directory parent name
	directory=$(setting "$1")
	[ -n "$directory" ] || return 0
	if [[ $directory != /?* || $directory == *:* || ! -d $directory ]] || ! storable "$directory"; then
		refuse "$1=$directory must be the absolute path of an existing directory, without a colon, a quote or a backslash."
	fi

	# Moving the outer node would delete this zone's data.
	for name in $(data_variables); do
		parent=$directory
		while [[ -d $parent && ! $parent -ef / ]]; do
			[[ ! $parent -ef $(stored "$name") ]] || refuse "$1=$directory is inside the data of a node, $(stored "$name")."
			parent+=/..
		done
	done
}

check_values() {
	local name value
	[[ $(setting HANGAR_GATEWAYS 2) =~ ^([1-9]|1[0-6])$ ]] || refuse 'SCALE (HANGAR_GATEWAYS) must be between 1 and 16.'
	for name in meta blocks; do
		[[ $(wanted $name) =~ ^([3-9]|[1-9][0-9])$ ]] || refuse 'META, BLOCKS and ZONES must be between 3 and 99, because all data has three replicas.'
	done
	for name in $known; do
		[[ $name != HANGAR_ZONE_*_DIR ]] || check_zone_directory "$name"
		value=${!name:-}
		if names_file "$name" && [[ $value != /* && -f $caller/$value ]]; then printf -v "$name" %s "$caller/$value"; fi
	done
}

# port_taken PORT succeeds if another application listens on the port.
port_taken() { ! grep -q ":$1\$" <<<"$our_ports" && (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

check_ports() {
	local entry port chosen=' ' ports='S3=3900 JOIN=3901 ADMIN=3903 K2V=3904 ADMIN2=3913'
	[[ $(setting COMPOSE_PROFILES) != *observability* ]] || ports+=' JAEGER=16686 PROMETHEUS=9090 GRAFANA=3000'
	[ -z "$(setting HANGAR_WEB_PORT)" ] || ports+=' WEB=3902'
	[ -z "$(setting HANGAR_TLS_DOMAIN)" ] || ports+=' ACME_HTTP=80'
	our_ports=$(members hangar --filter status=running | while read -r id _; do docker port "$id"; done)

	for entry in $ports; do
		port=$(setting "HANGAR_${entry%=*}_PORT" "${entry#*=}")
		chosen+="$port "
		if port_taken "$port"; then refuse "Port $port is in use. Choose another one with HANGAR_${entry%=*}_PORT."; fi
	done

	# Websites are optional, so a conflict of their default port must not stop the cluster.
	[ -z "$(setting HANGAR_WEB_PORT)" ] || return 0
	port=3902
	while [[ $chosen == *" $port "* ]] || port_taken $port; do ((port += 10)); done
	if ((port != 3902)); then
		warn "Port 3902 is in use, so websites are served on port $port (HANGAR_WEB_PORT)."
		HANGAR_WEB_PORT=$port
	fi
}

# Docker tries only once to publish a port, and the restart policy does not cover that failure.
warn_of_late_addresses() {
	local name
	grep -qsx 0 /proc/sys/net/ipv4/ip_nonlocal_bind || return 0
	if several_hosts && [[ $(setting HANGAR_ZONE_PORTS) == published && $(zone_bind) != 0.0.0.0 ]]; then
		warn "If $(zone_bind) appears after Docker at a boot, this zone stays down. make up HANGAR_ZONE_PORTS=forwarded fixes that: first read \"Late addresses\" in docs/reference/compose.md."
	fi
	for name in HANGAR_{S3,WEB,JOIN,ADMIN}_BIND; do
		[[ ! $(setting "$name" 0.0.0.0) =~ ^(127\.|0\.0\.0\.0$|\[::1?\]$) ]] || continue
		warn "If $(setting "$name") ($name) appears after Docker at a boot, its container stays down. See \"Late addresses\" in docs/reference/compose.md."
	done
}

# remember stores the settings, and names those that it takes from the environment for the first time.
remember() {
	local name exported new=''
	exported=$(compgen -e)
	for name in $known; do
		[ -n "${!name+set}" ] || continue
		[ "${!name}" != "$(stored "$name")" ] || continue
		if ! storable "${!name}"; then
			warn "$name contains a quote, a backslash, \${ or a line break, and applies to this run only. Set it in .env, or use a file."
			continue
		fi

		if grep -qx "$name" <<<"$exported"; then new+=" $name"; fi
		store "$name" "${!name}"
	done
	[ -z "$new" ] || echo "Saved in .env for later runs:$new"
}

check_names
check_placement
identify
[ -z "${JOIN:-}" ] || read_join_file
check_hosts
translate_options
check_values
check_zones meta HANGAR_META_NODES "${META:-}"
check_zones blocks HANGAR_BLOCK_NODES "${BLOCKS:-}"
check_ports
warn_of_late_addresses
remember
[ -z "${JOIN:-}" ] || unpack_secrets
# An explicit number also applies if the layout was changed by hand since the last run.
[ -z "${META:-}${BLOCKS:-}${ZONES:-}" ] || store HANGAR_LAYOUT_NODES pending
