#!/bin/sh
# Services that run are started again as the new version.
set -e
chgrp hangar /etc/hangar
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	for service in blocks meta admin gateway renew; do
		systemctl try-restart "hangar-$service" || echo "hangar-$service did not start again. The reason: journalctl -u hangar-$service" >&2
	done
elif command -v rc-service >/dev/null; then
	for service in blocks meta admin gateway; do
		rc-service --ifstarted "hangar-$service" restart || echo "hangar-$service did not start again. The reason: /var/log/hangar-$service.log" >&2
	done
fi
