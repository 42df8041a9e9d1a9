#!/usr/bin/env bash
# Builds container images for the processors named (amd64 arm64), and the Helm chart that uses
# them, into the directory $OUT. If PUSH names a repository in a registry, it pushes the images.
# RELEASE_REGISTRY becomes the default of image.registry in the chart.
set -euo pipefail
cd "$(dirname "$0")/../.."
OUT=$(realpath -m "${OUT:-bin/packages}")
. deploy/packages/programs.sh
plain=${version#v}
created=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
mkdir -p "$OUT"
# The manual names these files with a wildcard for the version, so other versions are removed.
find "$OUT" -maxdepth 1 \( -name 'hangar-image-*.tar' -o -name 'hangar-*-image-*.tar' -o -name 'hangar-services-images-*.tar' -o -name 'hangar-chart-*.tgz' \) \
	! -name "*-$plain-a??64.tar" ! -name "*-$plain.tgz" -delete

for processor in "${@:-amd64}"; do
	echo "$processor"
	build "$processor" "$OUT/$processor"
	deploy/images/debian.sh "$processor" "$OUT/$processor"
	(cd deploy/images && GOWORK=off CGO_ENABLED=0 GOOS=linux GOARCH=$processor "${GO:-go}" build -trimpath -buildvcs=false -ldflags '-s -w' -o "$OUT/$processor/minio-tools" ./tools)
done
(cd deploy/images && GOWORK=off CGO_ENABLED=0 "${GO:-go}" build -trimpath -buildvcs=false -o "$OUT/pack-images" .)
{ cat LICENSE && echo && deploy/packages/notices.sh; } >"$OUT/image-licences"
"$OUT/pack-images" -licence "$OUT/image-licences" -programs "$OUT" -version "$plain" -revision "${REVISION:-$(git rev-parse HEAD)}" -created "$created" -out "$OUT" ${PUSH:+-push "$PUSH"} "${@:-amd64}"
rm "$OUT/pack-images" "$OUT/image-licences"

chart=$(mktemp -d)
trap 'rm -rf "$chart"' EXIT
cp -r deploy/helm/hangar "$chart/"
sed -i "s/^version: .*/version: $plain/; s/^appVersion: .*/appVersion: \"$plain\"/" "$chart/hangar/Chart.yaml"
sed -i "s|^  registry: \"\"|  registry: \"${RELEASE_REGISTRY:-}\"|" "$chart/hangar/values.yaml"
tar -C "$chart" --format=gnu --mode=u=rwX,go=rX,a-s --sort=name --mtime="@$created" --owner=0 --group=0 --numeric-owner -cf - hangar | gzip -n >"$OUT/hangar-chart-$plain.tgz"
echo "$OUT/hangar-chart-$plain.tgz"
