#!/usr/bin/env bash
# Runs Docker Compose for make up, restore-control, down and clean:
#
#   cluster.sh start|restore-control|stop|delete
#
# It prints one line for each step. The output of Compose is shown only if a step
# fails, or with VERBOSE=yes. Run it from the root of the repository, after
# settings.sh has written .env.
set -euo pipefail

dir=$(dirname "$0")
secrets=$dir/secrets
hangar=${BIN:-bin}/hangar

compose=(docker-compose)
if docker compose version >/dev/null 2>&1; then compose=(docker compose); fi
compose+=(--project-directory "$dir" -f "$dir/compose.yaml")
if [ -f "$dir/zones.yaml" ]; then compose+=(-f "$dir/zones.yaml"); fi

# setting NAME DEFAULT prints a value from .env.
setting() {
	local value
	value=$(sed -n "s/^$1=//p" "$dir/.env")
	echo "${value:-$2}"
}

say() { printf '\033[1m==> %s\033[0m\n' "$1"; }

# quietly runs Compose, and prints its output if it fails.
quietly() {
	if [ "${VERBOSE:-}" = yes ]; then
		"${compose[@]}" "$@"
		return
	fi
	local output
	output=$("${compose[@]}" "$@" 2>&1 </dev/null) && return
	printf '%s\n\ndocker compose %s failed.\n' "$output" "$*" >&2
	return 1
}

# fingerprint_balancer makes Compose recreate the balancer when its certificate or
# configuration has changed. A reload signal is no alternative: Docker takes any
# signal for a manual stop, and would not start the balancer after a reboot.
fingerprint_balancer() {
	local sum
	sum=$(cat "$secrets/balancer/tls.pem" "$dir/haproxy.cfg" | cksum)
	{
		sed '/^HANGAR_BALANCER_FILES=/d' "$dir/.env"
		echo "HANGAR_BALANCER_FILES=${sum%% *}"
	} >"$dir/.env.new"
	chmod 600 "$dir/.env.new"
	mv "$dir/.env.new" "$dir/.env"
}

prepare() {
	say "Preparing certificates and passwords in $secrets"
	local host hosts=()
	for host in ${HOSTS:-}; do hosts+=(--host "$host"); done
	"$hangar" init secrets --data "$secrets" --owner "$(setting HANGAR_UID 65532)" "${hosts[@]}" \
		--s3 "https://127.0.0.1:$(setting HANGAR_S3_PORT 3900)" \
		--k2v "https://127.0.0.1:$(setting HANGAR_K2V_PORT 3904)" \
		--admin "https://127.0.0.1:$(setting HANGAR_ADMIN_PORT 3903)"
	fingerprint_balancer
	say "Building the images"
	quietly build nats-1 meta-1 blocks-1 admin-1 gateway balancer # one service for each image
}

start() {
	local zones
	zones=$(setting HANGAR_ZONES 3)
	say "Starting the containers (zones: $zones, gateways: $(setting HANGAR_GATEWAYS 2))"
	quietly up -d
	if [ -n "$(setting HANGAR_BACKUP_TO '')" ]; then
		quietly --profile backup up -d backup
	else
		quietly --profile backup rm --stop --force backup
	fi
	say "Waiting for the cluster"
	"$hangar" init cluster --data "$secrets" --meta "$zones" --blocks "$zones" && return
	echo "The last log line of admin-1:" >&2
	"${compose[@]}" logs --no-color --tail 1 admin-1 >&2
	return 1
}

restore_control() {
	say "Stopping all services but NATS"
	quietly stop gateway
	quietly stop meta-1 meta-2 meta-3 blocks-1 blocks-2 blocks-3 admin-1 admin-2
	say "Restoring the control state"
	quietly up -d nats-1 nats-2 nats-3
	"${compose[@]}" run --rm restore && return
	echo "Nothing was restored. make up restarts the stopped services." >&2
	return 1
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
	quietly --profile observability --profile backup down
	;;
delete)
	say "Deleting the containers with their data and secrets"
	quietly --profile observability --profile backup down --volumes
	rm -rf "$secrets" "$dir/.env" "$dir/zones.yaml"
	;;
*)
	echo "usage: $0 start|restore-control|stop|delete" >&2
	exit 2
	;;
esac
