#!/usr/bin/env bash
# Builds the binaries of earlier commits into .tools, each once: releases 0.1, 1.0, 1.1 and 1.2,
# and the commits in HANGAR_TEST_UPGRADE_FROM. Upgrade tests run them beside
# the current binaries. A shallow clone fetches the commits. If that fails, the tests are skipped,
# or fail if HANGAR_TEST_REQUIRE_RELEASED is set.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

for commit in b78d760675fb797313c65119dd5c00bee089d432 78a1c6f2f1812e1bd8e1a2fa607e73f0a8b59d16 \
	3e6f5fdf40fd32b406d99b3484ad267b1ca2b709 2e5954fbbf7e09c4ecef947ab828bd37bc0c1fa8 ${HANGAR_TEST_UPGRADE_FROM:-}; do
	name=${commit:0:7} out=$root/.tools/${commit:0:7}
	[ -x "$out/hangar" ] && continue
	if ! git -C "$root" cat-file -e "$commit^{tree}" 2>/dev/null &&
		! git -C "$root" fetch -q --depth 1 origin "$commit" 2>/dev/null; then
		echo "Release $name is not in this clone and cannot be fetched: upgrades from it are not tested."
		continue
	fi
	echo "Building release $name, for tests of upgrades (once; some minutes)"
	mkdir -p "$work/$name/bin" "$out"
	git -C "$root" archive "$commit" | tar -x -C "$work/$name"
	(cd "$work/$name" && CGO_ENABLED=0 GOWORK="$work/$name/go.work" "${GO:-go}" build -trimpath -buildvcs=false -ldflags "-s -w -X main.version=$name" -o bin/ \
		./services/{gateway/cmd/gateway,meta/cmd/meta,blocks/cmd/blocks,admin/cmd/admin,standalone/cmd/hangar})
	mv "$work/$name"/bin/{gateway,meta,blocks,admin} "$out/"
	mv "$work/$name/bin/hangar" "$out/" # last: it says that all are there
done
