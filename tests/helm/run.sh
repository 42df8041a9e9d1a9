#!/usr/bin/env bash
# Builds the images of this checkout and of the previous release, makes them available to the
# cluster in KUBECONFIG, and runs the tests of this directory. Arguments are passed to go test.
set -euo pipefail
cd "$(dirname "$0")/../.."
: "${KUBECONFIG:?must name the cluster in which the tests may create namespaces}"
if [ -z "${PUSH:-}${IMPORT:-}" ]; then
	echo "The nodes need the images. Set PUSH=REGISTRY, or a command such as IMPORT='kind load image-archive'." >&2
	exit 2
fi
go=${GO:-go} out=$PWD/bin/helm-test previous=b32bda5
arch=$(kubectl get nodes -o 'jsonpath={.items[0].status.nodeInfo.architecture}')
version=0.0.0-test.$(date +%s) # a new tag, because nodes cache images
rm -rf "$out"
VERSION=$version OUT=$out deploy/images/build.sh "$arch"
mv "$out"/hangar-chart-*.tgz "$out/chart.tgz"
GOOS=linux GOARCH=$arch "$go" test -vet=off -c -ldflags '-s -w' -o "$out/client.test" ./tests/helm

# tests/released.sh builds for this machine only. For other nodes the rollback test is skipped.
if [ "$("$go" env GOOS)/$("$go" env GOARCH)" = "linux/$arch" ]; then
	tests/released.sh
	mkdir "$out/previous"
	git archive "$previous:deploy/helm" | tar -x -C "$out/previous"
	ln -s "$PWD/.tools/$previous" "$out/previous/$arch"
	sed -i "s/^appVersion: .*/appVersion: $version-previous/" "$out/previous/hangar/Chart.yaml"
	GOWORK=off "$go" run -C deploy/images . -licence "$PWD/LICENSE" -programs "$out/previous" -version "$version-previous" -out "$out" ${PUSH:+-push "$PUSH"} "$arch"
fi
if [ -n "${IMPORT:-}" ]; then
	for archive in "$out"/*.tar; do $IMPORT "$archive"; done
fi
HANGAR_IMAGES_TAG=$version HANGAR_IMAGES_REGISTRY=${PUSH:-} "$go" test -vet=off -count=1 -timeout 1h -v ./tests/helm "$@"
