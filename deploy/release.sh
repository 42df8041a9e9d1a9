#!/usr/bin/env bash
# Builds the files of a release into $BIN/release, for the processors named and for $SYSTEMS:
# archives, packages, images, the Helm chart, the Compose files, SBOMs and SHA256SUMS. The chart and
# the Compose files name the images in $REGISTRY, where `make publish` pushes them. `make release`
# sets the versions of Go (GOTOOLCHAIN) and of the packaging tools (NFPM_MODULE, SBOM_MODULE).
#
# The result depends only on the commit, the version, the registry, and the Debian packages in two
# images. The build runs in an export of the commit, so the path, umask, file times and untracked
# files of the checkout have no effect.
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022
export LC_ALL=C TZ=UTC GO=${GO:-go} CGO_ENABLED=0 GOAMD64=v1 GOARM64=v8.0
unset GOWORK BINARIES PUSH
release=$(realpath -m "${BIN:-bin}")/release

# The name of a git repository may have capitals, but that of an image may not.
REGISTRY=${REGISTRY:-}
export RELEASE_REGISTRY=${REGISTRY,,}
host='(localhost|[a-z0-9-]+(\.[a-z0-9-]+)+|[a-z0-9.-]+:[0-9]+)'
if [[ -n $REGISTRY && ! $RELEASE_REGISTRY =~ ^$host(/[a-z0-9]+(([._]|__|-+)[a-z0-9]+)*)*$ ]]; then
	echo "REGISTRY=$REGISTRY is not a valid prefix for image names. Use HOST/PATH, without a scheme, a tag or a final slash." >&2
	exit 1
fi

changes=$(git status --porcelain --untracked-files=no)
if [ -n "$changes" ]; then
	echo 'A release is built from a commit, and this checkout has uncommitted changes. Commit or stash them.' >&2
	exit 1
fi
. deploy/packages/programs.sh
plain=${version#v} described=$(deploy/packages/describe.sh)
deploy/packages/version.sh deb "$version" >/dev/null # refuses a malformed version before the build
if [[ -n $REGISTRY && ${plain%%-*} != "${described%%-*}" ]]; then
	echo "This commit is version ${described%%-*}, and cannot be published as $plain. Correct the tag, or Release in internal/lifecycle/version.go." >&2
	exit 1
fi
if [[ -n $REGISTRY && $plain =~ ^[0-9.]+-[0-9g] ]]; then
	echo "$plain would sort before ${plain%%-*} as an image, and after it as a package. Name a pre-release like ${plain%%-*}-rc.1." >&2
	exit 1
fi
if [[ -n $REGISTRY ]] && ! grep -qxF "## ${plain%%-*}" CHANGELOG.md; then
	echo "CHANGELOG.md has no section \"## ${plain%%-*}\", so this version cannot be published." >&2
	exit 1
fi
VERSION=$version REVISION=$(git rev-parse HEAD) SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export VERSION REVISION SOURCE_DATE_EPOCH

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/source"
git -c tar.umask=022 -c core.autocrlf=false archive HEAD | tar -x --no-same-owner -C "$work/source"
cd "$work/source"
export OUT=$work/out NFPM=$work/tools/nfpm

# Tools in .tools may have other versions, or come from another version of Go.
for module in "$NFPM_MODULE" "$SBOM_MODULE"; do
	GOBIN=$work/tools "$GO" install -trimpath "$module"
done

deploy/packages/build.sh "$@"
images=()
for processor in amd64 arm64; do
	if [ -d "$OUT/$processor" ]; then images+=("$processor"); fi
done
if [ ${#images[@]} -gt 0 ]; then
	ALL_IMAGES=yes deploy/images/build.sh "${images[@]}"
	deploy/packages/compose.sh "$plain" "$RELEASE_REGISTRY" >"$OUT/hangar-compose-$plain.tar.gz"
	for processor in "${images[@]}"; do cp "$OUT/$processor/debian-packages.txt" "$OUT/debian-packages-$processor.txt"; done
fi

# The hangar binary contains every service, so its SBOM covers the separate binaries too.
cd "$OUT"
shopt -s nullglob
for binary in */{hangar,hangar.exe,minio-tools}; do
	platform=${binary%/*} name=${binary#*/}
	[[ $platform == *-* ]] || platform=linux-$platform
	"$work/tools/cyclonedx-gomod" bin -json -std -noserial -notimestamp -short-purls -version "v$plain" \
		-output "${name%.exe}-$plain-$platform.cdx.json" "$binary"
done

# GitHub renames files with a tilde, as in 1.2.3~rc1, and SHA256SUMS would no longer list them.
for file in *~*; do mv -- "$file" "${file//\~/-}"; done

files=(*.{deb,rpm,apk,tar.gz,zip,tar,tgz,cdx.json,txt})
sha256sum -- "${files[@]}" | sort -k 2 >SHA256SUMS
rm -rf "$release"
mkdir -p "$release"
mv -- "${files[@]}" SHA256SUMS "$release/"
echo "Hangar $plain is in ${BIN:-bin}/release:"
ls -1sh "$release"
