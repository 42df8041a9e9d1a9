#!/usr/bin/env bash
# Checks the options of make up and the settings in the environment, and records them in .env, so
# that later runs and docker compose use the same ones. It changes nothing if a check fails.
# shellcheck disable=SC2034 # the variables are read by name
set -euo pipefail
caller=$PWD
cd "$(dirname "$0")"
# shellcheck source=/dev/null
. ./env.sh

refuse() { fail "$1" 'Nothing was changed.'; }

known=$({
	passed '[a-z]*'
	grep -ohE '\$\{(HANGAR|BACKUP)_[A-Z0-9_]+' compose*.y*ml | cut -c 3-
	printf '%s\n' HANGAR_S3_HOST HANGAR_ZONES HANGAR_META_NODES HANGAR_BLOCK_NODES HANGAR_APPLY_FILE HANGAR_APPLY_PRUNE \
		DERIVED_S3_URL COMPOSE_PROJECT_NAME COMPOSE_PROFILES
} | sort -u)

# An ignored setting is dangerous: with a misspelt root key, objects are stored in plaintext.
check_names() {
	local name cli='^HANGAR_(ADMIN_ENDPOINT|ADMIN_TOKEN(_FILE)?|K2V_ENDPOINT|TEST_.*|LONG|IMAGES(_TAG)?)$'
	for name in $(stored_names) $(compgen -e | grep -Ev "$cli"); do
		[[ $name == HANGAR_* && $name != HANGAR_LAYOUT_NODES ]] || continue
		grep -qx "$name" <<<"$known" || grep -qsw "$name" compose.override.y*ml ||
			refuse "No container takes $name from .env or the environment. Check its spelling, or see \"Settings\" in docs/operations/compose.md."
	done
}

# The project name selects the volumes, and the user id owns them. A cluster that docker compose
# started by itself keeps the defaults that it was created with.
identify() {
	local project=hangar owner=$EUID
	if [ -f "$(setting HANGAR_SECRETS secrets)/credentials.json" ]; then
		if docker volume inspect "$(setting COMPOSE_PROJECT_NAME "${PWD##*/}")_nats-1" >/dev/null 2>&1; then project=${PWD##*/} owner=0; fi
	fi
	((owner != 0)) || owner=65532
	COMPOSE_PROJECT_NAME=$(setting COMPOSE_PROJECT_NAME "$project")
	HANGAR_UID=$(setting HANGAR_UID $owner)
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
		DERIVED_S3_URL=https://$(setting HANGAR_S3_HOST 127.0.0.1):$(setting HANGAR_S3_PORT 3900)
		HANGAR_CONSOLE_S3_URL=$DERIVED_S3_URL
	fi
	others=$(setting COMPOSE_PROFILES | sed -E 's/(^|,)observability//; s/^,//')
	case ${OBSERVE:-} in
	'') ;;
	yes) COMPOSE_PROFILES=${others:+$others,}observability OTEL_EXPORTER_OTLP_ENDPOINT=http://otel-collector:4318 ;;
	no)
		COMPOSE_PROFILES=$others
		[[ $(setting OTEL_EXPORTER_OTLP_ENDPOINT) != http://otel-collector:* ]] || OTEL_EXPORTER_OTLP_ENDPOINT=
		;;
	*) refuse "OBSERVE=$OBSERVE: use yes or no." ;;
	esac
	BACKUP_MOUNT=$(setting HANGAR_BACKUP_TO | sed -n '/^\//p')
}

check_values() {
	local name value
	[[ $(setting HANGAR_GATEWAYS 2) =~ ^([1-9]|1[0-6])$ ]] || refuse 'SCALE (HANGAR_GATEWAYS) must be between 1 and 16.'
	for name in meta blocks; do
		[[ $(wanted $name) =~ ^([3-9]|[1-9][0-9])$ ]] || refuse 'META, BLOCKS and ZONES must be between 3 and 99, because all data has three replicas.'
	done
	for name in $known; do
		value=${!name:-}
		if names_file "$name" && [[ $value != /* && -f $caller/$value ]]; then printf -v "$name" %s "$caller/$value"; fi
		# Compose 1 and 2 have no common way to escape these.
		case ${!name:-} in *\'* | *$'\n'* | *\$\{* | *\\*) refuse "$name contains a quote, a backslash, \${ or a line break. Set it in .env, or use a file." ;; esac
	done
}

check_ports() {
	local entry port ours ports='S3=3900 JOIN=3901 WEB=3902 ADMIN=3903 K2V=3904 ADMIN2=3913'
	[[ $(setting COMPOSE_PROFILES) != *observability* ]] || ports+=' JAEGER=16686 PROMETHEUS=9090 GRAFANA=3000'
	ours=$(docker ps --quiet --filter "label=com.docker.compose.project=$COMPOSE_PROJECT_NAME" | while read -r id; do docker port "$id"; done)
	for entry in $ports; do
		port=$(setting "HANGAR_${entry%=*}_PORT" "${entry#*=}")
		if ! grep -q ":$port\$" <<<"$ours" && (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null; then
			refuse "Port $port is in use. Choose another one with HANGAR_${entry%=*}_PORT."
		fi
	done
}

check_names
identify
translate_options
check_values
check_ports
for name in $known; do
	if [ -n "${!name+set}" ]; then store "$name" "${!name}"; fi
done
# An explicit number also applies if the layout was changed by hand since the last run.
[ -z "${META:-}${BLOCKS:-}${ZONES:-}" ] || store HANGAR_LAYOUT_NODES pending
