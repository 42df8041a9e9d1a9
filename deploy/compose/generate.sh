#!/usr/bin/env bash
# generate.sh META BLOCKS defines the storage nodes beyond the third in generated.yaml, and starts nothing.
here=$(dirname "$0")
if [ -x "$here/../../bin/hangar" ]; then export PREBUILT=yes BIN=$here/../../bin; fi
exec "$here/cluster.sh" generate "$@"
