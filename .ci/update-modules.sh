#!/usr/bin/env bash
# Updates the direct dependencies of the Go modules whose latest release is at least 14 days old.
# Hangar relies on internals of Badger and the NATS server, so their updates are only listed.
set -euo pipefail
cd "$(dirname "$0")/.."

origin=$(tests/origin.sh)
export GOWORK=off GOPRIVATE=hangar.example
export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0="url.$origin.insteadOf" GIT_CONFIG_VALUE_0=https://hangar.example/hangar
cutoff=$(($(date +%s) - 14 * 24 * 3600))

# Each module comes after those that it requires.
for module in client . tests bench; do
	direct=$(go -C "$module" list -m -f '{{if not (or .Main .Indirect .Replace)}}{{.Path}}{{end}}' all | sed '/^hangar\.example/d')
	[ -n "$direct" ] || continue
	# shellcheck disable=SC2086 # module paths have no spaces
	available=$(go -C "$module" list -m -u -f '{{with .Update}}{{.Path}}@{{.Version}} {{.Time.Unix}}{{end}}' $direct)

	updates=()
	while read -r update released; do
		case $update in
		'') ;;
		github.com/dgraph-io/badger/* | github.com/nats-io/nats-server/*) echo "$module: review and update by hand: $update" ;;
		*) ((released > cutoff)) || updates+=("$update") ;;
		esac
	done <<<"$available"

	[ ${#updates[@]} -eq 0 ] || go -C "$module" get "${updates[@]}"
	go -C "$module" mod tidy
done
