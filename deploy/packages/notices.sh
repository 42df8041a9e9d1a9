#!/usr/bin/env bash
# Prints the licence texts and notices of Go and of every module that is linked into Hangar's binaries
# on any platform. It fails if a module has none.
set -euo pipefail
cd "$(dirname "$0")/../.."
export LC_ALL=C CGO_ENABLED=0
go=${GO:-go}

# The directories between a linked package and its module's root may have licences of their own.
format='{{with .Module}}{{.Path}} {{(or .Replace .).Version}} {{.Dir}}{{"\t"}}{{$.Dir}}{{end}}'
packages=$({
	for system in linux darwin windows freebsd; do
		GOOS=$system GOARCH=amd64 "$go" list -deps -f "$format" ./services/standalone/cmd/hangar \
			./services/{gateway/cmd/gateway,meta/cmd/meta,blocks/cmd/blocks,admin/cmd/admin} || exit
	done
	GOWORK=off "$go" list -C deploy/images -deps -f "$format" ./tools
} | grep -v '^hangar' | sort -u)

section() { printf '\n======== %s ========\n\n' "$1" && cat "$2"; }

echo 'Hangar includes the following third-party software. The source of each module is at its path.'
section Go "$("$go" env GOROOT)/LICENSE"
shopt -s nullglob nocaseglob
declare -A printed
while IFS=$'\t' read -r module dir; do
	read -r path version root <<<"$module"
	found=
	while [[ $dir == "$root"* ]]; do
		for file in "$dir"/{licen[cs]e,unlicense,copying,notice,patents}*; do
			[[ -f $file && $file != *.go ]] || continue
			found=yes
			[ -n "${printed[$file]:-}" ] || section "$path $version: ${file#"$root"/}" "$file"
			printed[$file]=yes
		done
		dir=${dir%/*}
	done
	[ -n "$found" ] || { echo "$path $version has no licence file." >&2; exit 1; }
done <<<"$packages"
