#!/usr/bin/env bash
# Installs the libraries that the programs beside this file use into .tools, where they
# are not as listed; with "all" also those of more.txt.
set -euo pipefail
cd "$(dirname "$0")"
tools=../../../.tools

if ! python3 -c 'import ensurepip, sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null; then
	echo "Most clients in Python are not tested: they need Python 3.11 with venv."
	exit 0
fi
lists=(quick minio powertools)
[ "${1:-}" = all ] && lists+=(more)
for list in "${lists[@]}"; do
	into=$tools/python/$list
	cmp -s "$into/made-from" "$list.txt" && continue
	echo "Installing Python test clients into .tools. $(head -n 1 "$list.txt" | cut -c 3-)"
	rm -rf "$into"
	python3 -m venv "$into"
	"$into/bin/pip" install --quiet --no-compile --disable-pip-version-check --no-cache-dir --only-binary :all: -r "$list.txt"
	cp "$list.txt" "$into/made-from"
done
