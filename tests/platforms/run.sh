#!/usr/bin/env bash
# Builds Hangar for other platforms and tests it in emulators: run.sh windows arm64 armv7
set -euo pipefail
cd "$(dirname "$0")/../.."
GO=${GO:-go}
export CGO_ENABLED=0

require() { # PROGRAM DEBIAN_PACKAGES
	command -v "$1" >/dev/null && return
	echo "$1 is not installed. On Debian: sudo apt install --no-install-recommends $2" >&2
	exit 1
}

# start_wine creates a Wine prefix that lasts until this script exits.
start_wine() {
	require wine 'wine wine64'
	WINEPREFIX=$(mktemp -d)
	export WINEPREFIX WINEDEBUG=-all WINEDLLOVERRIDES='mscoree,mshtml,winemenubuilder.exe='
	trap 'wineserver --kill; wineserver --wait; rm -rf "$WINEPREFIX"' EXIT
	wineserver --persistent
	wine wineboot --init >/dev/null 2>&1
	echo '{"Replace": {"internal/osfile/oldwine.go": "tests/platforms/testdata/oldwine.go"}}' >"$WINEPREFIX/overlay.json"
	# Go needs ProcessPrng, which Wine has since 8.15. For older versions, such as Debian 12's,
	# a DLL without code forwards it to RtlGenRandom.
	local dll=$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll
	[ -e "$dll" ] && return
	require x86_64-w64-mingw32-ld binutils-mingw-w64-x86-64
	printf 'EXPORTS\nProcessPrng=advapi32.SystemFunction036\n' >"$WINEPREFIX/shim.def"
	x86_64-w64-mingw32-ld --shared --entry 0 -o "$dll" "$WINEPREFIX/shim.def"
}

for platform in "$@"; do
	unit=(./internal/osfile ./internal/neterr)
	case $platform in
	windows)
		start_wine
		target=(GOOS=windows GOARCH=amd64) emulator=wine
		# Wine cannot end the inheritance of permissions.
		unit=(-overlay "$WINEPREFIX/overlay.json" -ldflags=-checklinkname=0 -skip TestProtectedDirectory "${unit[@]}" ./internal/atomicfile ./internal/privatedir)
		;;
	arm64) target=(GOOS=linux GOARCH=arm64) emulator=qemu-aarch64 ;;
	armv7) target=(GOOS=linux GOARCH=arm GOARM=7) emulator=qemu-arm ;;
	*)
		echo "$platform is not one of windows, arm64 and armv7" >&2
		exit 2
		;;
	esac
	require "$emulator" qemu-user
	echo "$platform under $emulator"
	dir=$PWD/bin/platforms/$platform
	env "${target[@]}" "$GO" build -ldflags '-s -w' -o "$dir/" ./services/standalone/cmd/hangar
	env "${target[@]}" "$GO" test -vet=off -count=1 -short -exec "$emulator" "${unit[@]}"
	HANGAR_TEST_EMULATOR=$emulator HANGAR_TEST_BINARY=$(echo "$dir"/hangar*) "$GO" test -vet=off -count=1 -timeout=20m ./tests/platforms
done
