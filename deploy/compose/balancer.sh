#!/usr/bin/env bash
# balancer.sh DIR assembles a root file system with HAProxy, for hosts without an image registry.
# It takes the installed HAProxy, or else downloads the distribution's package with apt.
set -euo pipefail
out=$1
PATH=$PATH:/usr/sbin
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

fail() {
	echo "$1. Install HAProxy, or name an image in HANGAR_BALANCER_IMAGE." >&2
	exit 1
}

if ! haproxy=$(command -v haproxy); then
	command -v apt-get >/dev/null || fail 'HAProxy is not installed'
	echo "Downloading the HAProxy package"
	# The dependencies differ between releases, so apt names the missing ones.
	(cd "$work" && apt-get install --simulate --no-install-recommends haproxy |
		awk 'BEGIN {print "haproxy"} $1 == "Inst" {print $2}' | sort -u | xargs apt-get download -qq) ||
		fail 'The download failed; apt-get update may help'
	for deb in "$work"/*.deb; do dpkg-deb -x "$deb" "$work"; done
	haproxy=$work/usr/sbin/haproxy
fi

tools=() # for haproxy.sh and move-data.sh
for tool in bash sleep chown cp mv rm sync; do tools+=("$(type -P $tool)"); done
libs=$(LD_LIBRARY_PATH=$(find "$work" -name '*.so*' -printf '%h\n' | sort -u | paste -sd:) ldd "$haproxy" "${tools[@]}")
if grep 'not found' <<<"$libs" >&2; then fail 'HAProxy needs these libraries'; fi
sed -nE 's|^[^/]*(/.*) \(0x.*|\1|p' <<<"$libs" | sort -u | while read -r lib; do
	case $lib in
	*/ld-* | /lib64/* | /usr/lib64/*) install -D "$lib" "$out$lib" ;;
	*) install -D "$lib" "$out/usr/lib/${lib##*/}" ;;
	esac
done
install -D -t "$out/bin" "${tools[@]}"
install -D "$haproxy" "$out/usr/sbin/haproxy"
