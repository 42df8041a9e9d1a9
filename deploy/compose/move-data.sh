#!/usr/bin/env bash
# Runs in a container, with a node's data at /old and its zone's directory at /zone.
#
#   check NODE   fail if /zone/NODE holds other data
#   copy NODE    copy the stopped node's data to /zone/NODE
#   clear        delete the data at /old
set -euo pipefail
shopt -s nullglob dotglob
new=/zone/${2:-}
old_files=(/old/*)
new_files=("$new"/*)

if [ "$1" = clear ]; then
	rm -rf "${old_files[@]}"
	exit
fi

if [ /old -ef "$new" ]; then
	echo "The new directory of $2 is its current one under another name. Keep the former name." >&2
	exit 1
fi
if ((${#new_files[@]} > 0)); then
	((${#old_files[@]} > 0)) || exit 0 # a reinstalled host continues with the data on its disk
	echo "The zone's directory already has data in $2, and so has the node. Move that subdirectory away, or choose another directory." >&2
	exit 1
fi
[ "$1" = copy ] || exit 0

# The copy gets its name only when it is complete and durable.
trap 'rm -rf "$new.partial"' EXIT
rm -rf "$new.partial"
cp -a /old "$new.partial"
chown "$OWNER:$OWNER" "$new.partial"
sync -f /zone
mv -T "$new.partial" "$new"
sync -f /zone
