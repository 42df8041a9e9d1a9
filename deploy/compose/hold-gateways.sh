# shellcheck shell=bash
# Runs in the balancer's container, and sends no requests to gateways that start from now on.
#
# It replaces "haproxy.sh hold", which takes a serving gateway for down while its health check runs.
# A change of that file would replace the balancer, and would not reach the one that is running.

# shellcheck source=/dev/null
. /etc/haproxy/haproxy.sh functions-only

running=2
commands=$(api 'show servers state' | while read -r _ backend _ slot _ state _; do
	if [[ $backend == gateways* && $state != "$running" ]]; then printf 'set weight %s/%s 0;' "$backend" "$slot"; fi
done)
api "$commands" >/dev/null
