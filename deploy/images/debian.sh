#!/usr/bin/env bash
# debian.sh PROCESSOR DIR fetches the parts of the images that come from Debian, and writes to DIR:
#
#   toolbox/              BusyBox, Bash and certificate authorities, for hangar-minio
#   balancer.tar          a root file system with HAProxy, Bash and coreutils, for hangar-balancer
#   debian-packages.txt   the versions and checksums of the packages
#
# apt verifies the packages. It needs no root rights, and neither reads nor changes the packages of
# this machine. Without apt the two images are left out, unless ALL_IMAGES is set, as in a release.
set -euo pipefail
export LC_ALL=C
umask 022
processor=$1 out=$2
keyring=/usr/share/keyrings/debian-archive-keyring.gpg
if ! command -v apt-get >/dev/null || [ ! -f $keyring ]; then
	echo "The images hangar-minio and hangar-balancer cannot be built: they need apt-get and the package debian-archive-keyring." >&2
	[ -z "${ALL_IMAGES:-}" ] || exit 1
	exit 0
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 755 "$work" # apt downloads as a user of its own
mkdir -p "$work"/{lists/partial,none,toolbox}
echo "deb [signed-by=$keyring] ${DEBIAN_MIRROR:-http://deb.debian.org/debian} bookworm main" >"$work/sources.list"
echo "deb [signed-by=$keyring] ${DEBIAN_SECURITY_MIRROR:-http://deb.debian.org/debian-security} bookworm-security main" >>"$work/sources.list"
apt() {
	apt-get -qq -o "APT::Architecture=$processor" -o "APT::Architectures=$processor" -o "Dir::Etc::SourceList=$work/sources.list" -o "Dir::Etc::SourceParts=$work/none" \
		-o "Dir::State::Lists=$work/lists" -o Dir::State::status=/dev/null -o "Dir::Cache=$work" -o Acquire::Languages=none -o "APT::Sandbox::User=$(id -un)" "$@"
}
apt update --error-on=any
(cd "$work" && apt download base-files)
dpkg-deb -x "$work"/base-files_*.deb "$work/base" # only for the licence texts

# unpack ROOT PACKAGE... extracts packages into ROOT, and lists their sources and licences in ROOT/NOTICE.
unpack() {
	local root=$1 name
	shift
	(cd "$work" && apt download "$@")
	for name; do dpkg-deb -x "$work/$name"_*.deb "$root"; done
	for name; do
		dpkg-deb -f "$work/$name"_*.deb Package Version Source Built-Using
		printf 'Source code: https://snapshot.debian.org/binary/%s/\n\n' "$name"
		cat "$root/usr/share/doc/$name/copyright"
		echo
	done >"$root/NOTICE"
	cat "$work"/base/usr/share/common-licenses/{Apache-2.0,GPL-2,GPL-3,LGPL-2.1,LGPL-3,MPL-2.0} >>"$root/NOTICE"
}

unpack "$work/static" bash-static busybox-static ca-certificates
cp "$work"/static/{NOTICE,bin/busybox} "$work/toolbox/"
cp "$work/static/bin/bash-static" "$work/toolbox/bash"
awk 1 "$work"/static/usr/share/ca-certificates/mozilla/*.crt >"$work/toolbox/ca-certificates.crt"
rm -rf "$out/toolbox"
mkdir -p "$out"
mv "$work/toolbox" "$out/"

# Only the shared libraries are listed. The declared dependencies would add dpkg, PAM and more.
unpack "$work/balancer" haproxy bash coreutils gcc-12-base libacl1 libattr1 libc6 libcap2 libcrypt1 libgcc-s1 \
	libgcrypt20 libgmp10 libgpg-error0 liblua5.3-0 liblz4-1 liblzma5 libopentracing-c-wrapper0 libopentracing1 \
	libpcre2-8-0 libselinux1 libssl3 libstdc++6 libsystemd0 libtinfo6 libzstd1
tar -C "$work/balancer" --exclude=./usr/share --exclude=gconv --format=gnu --sort=name --mtime=@0 \
	--owner=0 --group=0 --numeric-owner -cf "$out/balancer.tar" .

(cd "$work" && sha256sum -- *.deb) >"$out/debian-packages.txt"
