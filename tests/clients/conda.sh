#!/usr/bin/env bash
# conda.sh PACKAGE=VERSION PROGRAM copies a statically linked program from conda-forge into
# .tools/bin. It fails without micromamba.
set -euo pipefail
bin=$(cd "$(dirname "$0")/../.." && pwd)/.tools/bin
command -v micromamba >/dev/null
echo "Downloading $1 from conda-forge, for the tests only"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
if ! micromamba create --quiet --yes --no-deps --prefix "$work/env" --override-channels --channel conda-forge "$1" >"$work/log" 2>&1; then
	tail -n 3 "$work/log"
	exit 1
fi
mkdir -p "$bin"
cp "$work/env/bin/$2" "$bin/$2.new"
mv "$bin/$2.new" "$bin/$2"
