#!/usr/bin/env bash
# Installs the linters for Python, JavaScript and shell scripts where they are missing or outdated.
set -euo pipefail
cd "$(dirname "$0")"
python=../../.tools/lint/python

if ! cmp -s requirements.txt "$python/made-from"; then
	echo "Installing ruff and mypy into .tools"
	python3 -m venv "$python"
	"$python/bin/pip" install --quiet --no-compile --disable-pip-version-check -r requirements.txt
	cp requirements.txt "$python/made-from"
fi
if ! cmp -s package-lock.json node_modules/made-from; then
	echo "Installing ESLint, Prettier and TypeScript into .ci/linters"
	npm ci --silent
	cp package-lock.json node_modules/made-from
fi
if ! command -v shellcheck >/dev/null; then
	if [ "$(id -u)" -ne 0 ] || ! command -v apt-get >/dev/null; then
		echo "Please install shellcheck." >&2
		exit 1
	fi
	echo "Installing shellcheck from Debian"
	apt-get update -qq
	DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends shellcheck >/dev/null
fi
