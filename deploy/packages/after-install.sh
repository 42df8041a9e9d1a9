#!/bin/sh
# After an installation and after an upgrade: the user, who may enter the folder of
# settings (certificates lie there), and what runs starts again as the new version.
set -e
getent group hangar >/dev/null || groupadd --system hangar 2>/dev/null || addgroup -S hangar
getent passwd hangar >/dev/null ||
	useradd --system --gid hangar --home-dir /var/lib/hangar --no-create-home --shell /usr/sbin/nologin hangar 2>/dev/null ||
	adduser -S -D -H -h /var/lib/hangar -s /sbin/nologin -G hangar hangar
chgrp hangar /etc/hangar

runs=
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	for unit in hangar hangar-nats; do
		systemctl is-active --quiet "$unit" || continue
		runs=yes
		systemctl restart "$unit" || echo "$unit did not start again. The reason: journalctl -u $unit" >&2
	done
	start='systemctl enable --now hangar'
elif command -v rc-service >/dev/null; then
	if rc-service hangar status >/dev/null 2>&1; then
		runs=yes
		rc-service hangar restart || echo "hangar did not start again. The reason: /var/log/hangar.log" >&2
	fi
	start='rc-update add hangar && rc-service hangar start'
else
	start='systemctl enable --now hangar'
fi
[ -z "$runs" ] || exit 0

if [ -e /var/lib/hangar/credentials.json ]; then
	echo "Hangar is installed, and uses the existing data in /var/lib/hangar."
else
	echo "Hangar is installed. It serves this machine only until /etc/hangar/hangar.env says otherwise."
fi
cat <<TEXT
  Start it:          $start
  Or join a cluster: hangar join LINE --package
  Endpoint and keys: cat /var/lib/hangar/credentials.json
  How is it?         hangar --data /var/lib/hangar status
TEXT
