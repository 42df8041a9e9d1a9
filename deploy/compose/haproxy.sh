#!/usr/bin/env bash
# Runs in the balancer's container, and controls HAProxy through its runtime API.
#
#   run         start HAProxy, and load a changed certificate without a restart
#   health      succeed if a gateway takes requests
#   hold        send no requests to gateways that start from now on
#   switch N    move all requests to the held gateways; fail unless N of them are healthy
#   resume      send requests to every healthy gateway
set -euo pipefail
certificate=/etc/hangar/tls.pem

# request PORT TEXT prints HAProxy's response.
request() (
	exec 3<>"/dev/tcp/127.0.0.1/$1" || exit
	printf '%s\n' "$2" >&3
	while read -r line; do echo "$line"; done <&3
)

api() { request 3999 "$1"; }

health() { [[ $(request 3905 $'GET /health HTTP/1.0\r\n\r') == 'HTTP/1.'?' 200'* ]]; }

# slots prints the name, the weight and the state (up, down or empty) of each gateway slot.
slots() {
	local f state
	api 'show servers state' | while read -ra f; do
		[[ ${f[1]:-} == gateways* ]] || continue
		state=down
		if [[ ${f[5]} == 2 && ${f[11]} == 3 ]]; then state=up; fi # running, and the last check passed
		if [[ ${f[6]} != 0 ]]; then state=empty; fi               # DNS has no address for it
		echo "${f[1]}/${f[3]} ${f[7]} $state"
	done
}

# set_weight WEIGHT PATTERN prints the commands that set the weight of the matching slots.
set_weight() {
	slots | while read -r slot; do
		if [[ $slot =~ $2 ]]; then printf 'set weight %s %s;' "${slot%% *}" "$1"; fi
	done
}

resume() { api "$(set_weight 1 .)" >/dev/null; }

watch() {
	local loaded=$1 current
	while sleep 10; do
		health || resume || true # an update that was killed may have left the only gateways on hold
		if [[ -r $certificate ]] && current=$(<$certificate) && [[ $current != "$loaded" ]]; then
			# An empty line would end the payload. HAProxy keeps the old certificate if the new one is invalid.
			api "set ssl cert $certificate <<
$(while IFS=$'\r' read -r line; do [[ -z $line ]] || echo "$line"; done <<<"$current")
" && api "commit ssl cert $certificate" && loaded=$current
		fi
	done
}

# run does not exec HAProxy, which would inherit watch as a child and wait for it when it stops.
run() {
	local signal master
	watch "$(<$certificate)" &
	haproxy -W -db -f /etc/haproxy/haproxy.cfg &
	master=$!
	# shellcheck disable=SC2064 # each trap forwards its own signal
	for signal in HUP INT TERM USR1 USR2; do trap "kill -$signal $master" $signal; done
	while kill -0 $master 2>/dev/null; do wait $master || true; done # a signal interrupts wait
	wait $master
}

case $1 in
run | health | resume) "$1" ;;
hold) api "$(set_weight 0 ' (down|empty)$')" >/dev/null ;;
switch)
	enable=$(set_weight 1 ' 0 up$')
	commands=${enable//[^;]/}
	((${#commands} >= $2 * 3)) # S3, K2V and websites each have a backend
	api "$enable$(set_weight 0 ' 1 ')" >/dev/null
	;;
esac
