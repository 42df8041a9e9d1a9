#!/usr/bin/env bash
# Builds packages for the processors named (amd64 arm64 armv7) and for $SYSTEMS (linux darwin
# windows freebsd) into the folder $OUT: an archive for each platform, .deb, .rpm and .apk for
# Linux, and SHA256SUMS. NFPM is the nfpm binary. BINARIES is a folder with prebuilt binaries,
# in a folder PROCESSOR for Linux and SYSTEM-PROCESSOR for other systems.
#
# The archives are reproducible: their times are those of the commit, or SOURCE_DATE_EPOCH.
set -euo pipefail
cd "$(dirname "$0")/../.."
OUT=$(realpath -m "${OUT:-bin/packages}") GO=${GO:-go} NFPM=${NFPM:-nfpm}
export MAINTAINER=${MAINTAINER:-Hangar <hangar@localhost>}
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
export SOURCE_DATE_EPOCH

supported='linux-amd64 linux-arm64 linux-armv7 darwin-amd64 darwin-arm64 windows-amd64 freebsd-amd64'
platforms=()
for system in ${SYSTEMS:-linux}; do
	for processor in "${@:-amd64}"; do
		if [[ " $supported " == *" $system-$processor "* ]]; then platforms+=("$system-$processor"); fi
	done
done
if [ ${#platforms[@]} -eq 0 ]; then
	echo "SYSTEMS and PROCESSORS select no supported platform. These are supported: $supported" >&2
	exit 1
fi
if [[ ${platforms[*]} == *windows* ]] && ! command -v zip >/dev/null; then
	echo 'The archive for Windows needs zip. Install it, or leave windows out of SYSTEMS.' >&2
	exit 1
fi

. deploy/packages/programs.sh
plain=$(deploy/packages/version.sh deb "$version")
mkdir -p "$OUT"
# The manual names packages with a wildcard for the version, so other versions are removed.
find "$OUT" -maxdepth 1 -name 'hangar*' \( -name '*.deb' -o -name '*.rpm' -o -name '*.apk' -o -name '*.tar.gz' -o -name '*.zip' \) \
	! -name "*[-_]$plain-*" ! -name "*_$(deploy/packages/version.sh apk "$version")-*" -delete

export MANUAL=$OUT/manual
rm -rf "$MANUAL"
CGO_ENABLED=0 "$GO" run ./services/standalone/cmd/manual "$MANUAL"
export NOTICES=$OUT/THIRD-PARTY-NOTICES
deploy/packages/notices.sh >"$NOTICES"

linux_packages() { # PROCESSOR
	local format what
	for format in deb rpm apk; do
		for what in nfpm services; do
			GOARCH=${1/armv7/arm7} VERSION=$(deploy/packages/version.sh $format "$version") \
				"$NFPM" package --config "deploy/packages/$what.yaml" --packager "$format" --target "$OUT/"
		done
	done
}

archive() { # PLATFORM
	local name=hangar-$plain-$1
	local dir=$OUT/$name
	rm -rf "$dir" "$dir.zip"
	mkdir -p "$dir"
	cp -r LICENSE "$NOTICES" README.md docs "$dir/"
	case $1 in
	linux-*)
		mkdir "$dir/lib"
		cp "$BUILT"/{gateway,meta,blocks,admin} "$dir/lib/"
		cp -r "$BUILT/hangar" deploy/packages/*.env deploy/packages/{systemd,openrc} "$MANUAL"/* "$dir/"
		;;
	windows-*) cp "$BUILT"/{hangar,gateway,meta,blocks,admin}.exe "$dir/" ;;
	*) cp -r "$BUILT"/{hangar,gateway,meta,blocks,admin} "$MANUAL"/* "$dir/" ;;
	esac
	chmod -R u=rwX,go=rX,a-s "$dir"
	find "$dir" -exec touch -d "@$SOURCE_DATE_EPOCH" {} +
	if [[ $1 == windows-* ]]; then
		(cd "$OUT" && find "$name" | LC_ALL=C sort | TZ=UTC zip -q -X -@ "$name.zip")
	else
		tar -C "$OUT" --format=gnu --sort=name --owner=0 --group=0 --numeric-owner -cf - "$name" | gzip -n >"$dir.tar.gz"
	fi
	rm -rf "$dir"
}

for platform in "${platforms[@]}"; do
	echo "$platform"
	system=${platform%-*} processor=${platform#*-}
	export BUILT=${BINARIES:-$OUT}/${platform#linux-}
	[ -n "${BINARIES:-}" ] || build "$processor" "$BUILT" "$system"
	if [ "$system" = linux ]; then linux_packages "$processor"; fi
	archive "$platform"
done

cd "$OUT"
shopt -s nullglob
files=(hangar*.{deb,rpm,apk,tar.gz,zip})
sha256sum -- "${files[@]}" | LC_ALL=C sort -k 2 >SHA256SUMS
ls -1sh -- "${files[@]}" SHA256SUMS
