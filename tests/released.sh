#!/usr/bin/env bash
# released.sh [COMMIT...] builds the binaries of the previous release, or of the given commits, into
# .tools, each once. Upgrade tests run them beside the current binaries. A shallow clone fetches the
# commits. If that fails, the tests are skipped, or fail if HANGAR_TEST_REQUIRE_RELEASED is set.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

for commit in "${@:-b32bda56d7f42869b1bc178f02a2e649bb7594d4}"; do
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
