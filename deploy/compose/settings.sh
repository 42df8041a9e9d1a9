#!/usr/bin/env bash
# Settles what `make up` is told and what it was told before, and writes it to
# .env, which docker compose reads too. What is new counts; nothing is changed
# when a port is taken.
set -euo pipefail
cd "$(dirname "$0")"

declare -A set=([HANGAR_GATEWAYS]=2 [HANGAR_ZONES]=3)
ports=(HANGAR_S3_PORT=3900 HANGAR_K2V_PORT=3904 HANGAR_JOIN_PORT=3901 HANGAR_ADMIN_PORT=3903 HANGAR_ADMIN2_PORT=3913)
watched=(HANGAR_JAEGER_PORT=16686 HANGAR_PROMETHEUS_PORT=9090 HANGAR_GRAFANA_PORT=3000)
if [ -f .env ]; then
	while IFS='=' read -r name value; do
		[ -z "$name" ] || set[$name]=$value
	done <.env
fi
declare -A before
for name in "${!set[@]}"; do before[$name]=${set[$name]}; done

while IFS='=' read -r name value; do
	[[ $name =~ ^HANGAR_[A-Z0-9]+_(PORT|BIND)$ && $value != *:* ]] && set[$name]=$value
	[[ $name =~ ^(HANGAR_(ALERT|HEARTBEAT|BACKUP)_|BACKUP_(ENDPOINT_URL|REGION|ACCESS_KEY_ID|SECRET_ACCESS_KEY)$) ]] && set[$name]=${value:+"'${!name}'"}
done < <(env)
unset 'set[BACKUP_MOUNT]'
[[ ! ${set[HANGAR_BACKUP_TO]:-} =~ ^[\'\"]?/ ]] || set[BACKUP_MOUNT]=${set[HANGAR_BACKUP_TO]}
set[COMPOSE_PROJECT_NAME]=hangar
set[HANGAR_UID]=$OWNER
# The first of HOSTS is the name in the console's share links.
read -r host _ <<<"${HOSTS:-}"
host=${host%%,*}
[[ $host != *:* ]] || host="[$host]"
[[ -z $host || $host == \** ]] || set[HANGAR_S3_HOST]=$host
[ -z "${SCALE:-}" ] || set[HANGAR_GATEWAYS]=$SCALE
if [ -n "${ZONES:-}" ]; then
	[[ $ZONES =~ ^([3-9]|[1-9][0-9])$ ]] || { echo "ZONES=$ZONES: at least 3 zones, as there are three copies of everything." >&2; exit 1; }
	if [ "$ZONES" -lt "${set[HANGAR_ZONES]}" ]; then
		echo "There are ${set[HANGAR_ZONES]} zones, and nodes may hold data: take them out of the layout first, see docs/operations/compose.md." >&2
		exit 1
	fi
	set[HANGAR_ZONES]=$ZONES
fi
case ${OBSERVE:-} in
yes)
	set[COMPOSE_PROFILES]=observability
	set[OTEL_EXPORTER_OTLP_ENDPOINT]=http://otel-collector:4318
	;;
no) unset 'set[COMPOSE_PROFILES]' 'set[OTEL_EXPORTER_OTLP_ENDPOINT]' ;;
esac
[[ ${set[HANGAR_GATEWAYS]} =~ ^([1-9]|1[0-6])$ ]] || { echo "SCALE=${set[HANGAR_GATEWAYS]}: from 1 to 16 gateways, which is what the balancer looks for." >&2; exit 1; }

# A port that this cluster has already is no news. Another one must be free.
taken=
running=$(docker ps --quiet --filter label=com.docker.compose.project=hangar --filter status=running)
[ -z "${set[COMPOSE_PROFILES]:-}" ] || ports+=("${watched[@]}")
for known in "${ports[@]}"; do
	name=${known%%=*} port=${set[${known%%=*}]:-${known#*=}}
	if [ -n "$running" ] && [ "$port" = "${before[$name]:-${known#*=}}" ] && [[ $known != *JAEGER* && $known != *PROMETHEUS* && $known != *GRAFANA* || -n ${before[COMPOSE_PROFILES]:-} ]]; then
		continue
	fi
	if (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null; then
		echo "Port $port is taken by another program: choose one with $name=…" >&2
		taken=yes
	fi
done
[ -z "$taken" ] || { echo "Nothing was changed." >&2; exit 1; }

for name in "${!set[@]}"; do echo "$name=${set[$name]}"; done | sort >.env.new
chmod 600 .env.new # it may hold passwords
mv .env.new .env
if [ "${set[HANGAR_ZONES]}" -gt 3 ]; then ./zones.sh "${set[HANGAR_ZONES]}" >zones.yaml; fi
