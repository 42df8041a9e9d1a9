#!/usr/bin/env bash
# Installs Garage from conda-forge into .tools, as a source for the tests of `hangar import`.
set -euo pipefail
cd "$(dirname "$0")"
[ -x ../../../.tools/bin/garage ] || ../conda.sh garage=2.2.0 garage ||
	echo "The tests against Garage are skipped: installing it needs micromamba."
