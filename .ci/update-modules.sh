#!/usr/bin/env bash
# Updates the direct dependencies of the Go modules to their newest releases that are 14 days old.
# Hangar relies on internals of Badger and the NATS server, so their updates are only listed.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/.."

origin=$(tests/origin.sh)
export GOWORK=off GOPRIVATE=hangar.example
export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0="url.$origin.insteadOf" GIT_CONFIG_VALUE_0=https://hangar.example/hangar
cutoff=$(($(date +%s) - 14 * 24 * 3600))

# newest_aged MODULE PATH CURRENT prints the newest such release after the current one, if there is one.
newest_aged() {
	local versions version released
	versions=$(go -C "$1" list -m -versions -f '{{range .Versions}}{{println .}}{{end}}' "$2" | sed '/-/d; /+incompatible/d; /^$/d')
	for version in $(printf '%s\n' "$versions" "$3" | sort -rV); do
		[ "$version" != "$3" ] || return 0
		released=$(go -C "$1" list -m -f '{{.Time.Unix}}' "$2@$version")
		if ((released <= cutoff)); then
			echo "$2@$version"
			return 0
		fi
	done
}

# Each module comes after those that it requires.
for module in client . tests bench; do
	direct=$(go -C "$module" list -m -f '{{if not (or .Main .Indirect .Replace)}}{{.Path}} {{.Version}}{{end}}' all)
	updates=()
	while read -r path current; do
		case $path@$current in
		@ | hangar.example/* | *@*-*) continue ;; # make pin updates the client; a commit is pinned on purpose
		esac
		update=$(newest_aged "$module" "$path" "$current")
		case $update in
		'') ;;
		github.com/dgraph-io/badger/* | github.com/nats-io/nats-server/*) echo "$module: review and update by hand: $update" ;;
		*) updates+=("$update") ;;
		esac
	done <<<"$direct"

	[ ${#updates[@]} -eq 0 ] || go -C "$module" get "${updates[@]}"
	go -C "$module" mod tidy
done
