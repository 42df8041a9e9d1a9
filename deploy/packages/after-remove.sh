#!/bin/sh
# Data, settings and the user who owns them stay, also when a package is purged:
# what is stored is removed by hand only.
set -e
[ ! -d /run/systemd/system ] || systemctl daemon-reload
case "${1:-}" in
upgrade | failed-upgrade | abort-* | disappear | 1) exit 0 ;;
esac
if [ -e /var/lib/hangar/credentials.json ]; then
	echo "Hangar's data is still in /var/lib/hangar. The next installation uses it again."
fi
