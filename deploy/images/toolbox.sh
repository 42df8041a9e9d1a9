#!/usr/bin/env bash
# Fetches the toolbox of the image hangar-minio for a processor (amd64, arm64) into a folder:
# Debian's static builds of BusyBox and Bash, and its certificate authorities. apt verifies the
# packages. It needs no root rights, and neither reads nor changes the packages of this machine.
#
# With TOOLBOX_PINNED set, as in a release, the packages must be those in toolbox.sha256.
set -euo pipefail
export LC_ALL=C
processor=$1 out=$2
keyring=/usr/share/keyrings/debian-archive-keyring.gpg
if ! command -v apt-get >/dev/null || [ ! -f $keyring ]; then
	echo "The image hangar-minio cannot be built: its toolbox needs apt-get and the package debian-archive-keyring." >&2
	[ -z "${TOOLBOX_PINNED:-}" ] || exit 1
	exit 0
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 755 "$work" # apt downloads as a user of its own
mkdir -p "$work"/{lists/partial,none,toolbox}
echo "deb [signed-by=$keyring] ${DEBIAN_MIRROR:-http://deb.debian.org/debian} bookworm main" >"$work/sources.list"
# Current certificate authorities are published as security updates.
echo "deb [signed-by=$keyring] ${DEBIAN_SECURITY_MIRROR:-http://deb.debian.org/debian-security} bookworm-security main" >>"$work/sources.list"
apt() {
	apt-get -qq -o "APT::Architecture=$processor" -o "APT::Architectures=$processor" -o "Dir::Etc::SourceList=$work/sources.list" -o "Dir::Etc::SourceParts=$work/none" \
		-o "Dir::State::Lists=$work/lists" -o Dir::State::status=/dev/null -o "Dir::Cache=$work" -o Acquire::Languages=none -o "APT::Sandbox::User=$(id -un)" "$@"
}
apt update --error-on=any
(cd "$work" && apt download busybox-static bash-static ca-certificates base-files)
if [ -n "${TOOLBOX_PINNED:-}" ]; then
	pinned=$(cat "$(dirname "$0")/toolbox.sha256")
	sums=$(cd "$work" && sha256sum -- *.deb)
	if grep -vxF "$pinned" <<<"$sums" >&2; then
		echo "These Debian packages are not in deploy/images/toolbox.sha256. For a new release, replace their lines there." >&2
		echo "To reproduce an earlier release, set DEBIAN_MIRROR and DEBIAN_SECURITY_MIRROR to snapshots of Debian from that day." >&2
		exit 1
	fi
fi

dpkg-deb -x "$work"/base-files_*.deb "$work/base" # only for the licence texts
rm "$work"/base-files_*.deb
for package in "$work"/*.deb; do
	dpkg-deb -x "$package" "$work/root"
	name=$(dpkg-deb -f "$package" Package)
	{
		dpkg-deb -f "$package" Package Version Source Built-Using
		printf 'Source code: https://snapshot.debian.org/binary/%s/\n\n' "$name"
		cat "$work/root/usr/share/doc/$name/copyright"
		echo
	} >>"$work/toolbox/NOTICE"
done
cat "$work"/base/usr/share/common-licenses/{GPL-2,GPL-3,LGPL-2.1,MPL-2.0} >>"$work/toolbox/NOTICE"
cp "$work/root/bin/busybox" "$work/toolbox/busybox"
cp "$work/root/bin/bash-static" "$work/toolbox/bash"
awk 1 "$work"/root/usr/share/ca-certificates/mozilla/*.crt >"$work/toolbox/ca-certificates.crt"
rm -rf "$out"
mkdir -p "$(dirname "$out")"
mv "$work/toolbox" "$out"
