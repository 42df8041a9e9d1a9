#!/usr/bin/env bash
# Runs in a container, with a node's data at /old and its zone's directory at /zone.
#
#   check NODE   fail if /zone/NODE holds other data
#   copy NODE    copy the stopped node's data to /zone/NODE
#   adopt NODE   like copy, but keep existing data: a reinstalled host continues with its disk
#   clear        delete the data at /old
set -euo pipefail
shopt -s nullglob dotglob
new=/zone/${2:-}
old_files=(/old/*)
new_files=("$new"/*)

if [ "$1" = clear ]; then
	rm -rf --one-file-system "${old_files[@]}"
	exit
fi

if [[ /old -ef $new || /old -ef /zone ]]; then
	echo "The new directory of $2 is its current one under another name. Keep the former name." >&2
	exit 1
fi
if ((${#new_files[@]} > 0)); then
	[ "$1" != adopt ] || exit 0
	echo "The zone's directory already has data in $2, from another cluster or an interrupted move. Choose another directory, or move that data away if nothing uses it." >&2
	exit 1
fi
[ "$1" != check ] || exit 0

# The copy gets its name only when it is complete and durable.
trap 'rm -rf "$new.partial"' EXIT
rm -rf "$new.partial"
cp -a /old "$new.partial"
chown "$OWNER:$OWNER" "$new.partial"
sync -f /zone
mv -T "$new.partial" "$new"
sync -f /zone
