#!/usr/bin/env bash
# Runs in the balancer's container, and controls HAProxy through its runtime API.
#
#   run         start HAProxy, and load new and changed certificates without a restart
#   health      succeed if a gateway takes requests
#   hold        send no requests to gateways that start from now on
#   switch N    move all requests to the held gateways; fail unless N of them are healthy
#   resume      send requests to every healthy gateway
#   held        print the number of S3 and website requests that run on held gateways
set -euo pipefail
default=/etc/hangar/tls.pem
list=/dev/shm/certificates
declare -A loaded # the content of each file that HAProxy has

# request PORT TEXT prints HAProxy's response.
request() (
	exec 3<>"/dev/tcp/127.0.0.1/$1" || exit
	printf '%s\n' "$2" >&3
	while read -r line; do echo "$line"; done <&3
)

api() { request 3999 "$1"; }

health() { [[ $(request 3905 $'GET /health HTTP/1.0\r\n\r') == 'HTTP/1.'?' 200'* ]]; }

# slots prints the name, the weight and the state (up, checking or down) of each gateway slot.
slots() {
	local f state
	api 'show servers state' | while read -ra f; do
		[[ ${f[1]:-} == gateways* ]] || continue
		state=down
		if [[ ${f[5]} == 2 && ${f[6]} == 0 ]]; then state=checking; fi  # running, and DNS has an address for it
		if [[ $state == checking && ${f[11]} == 3 ]]; then state=up; fi # the last check passed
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

held() {
	local f count=0
	while IFS=, read -ra f; do
		if [[ ${f[0]:-} =~ ^gateways(-web)?$ && ${f[18]} == 0 ]]; then count=$((count + f[4])); fi
	done <<<"$(api 'show stat -1 4 -1')"
	echo $count
}

# certificates prints the existing files: the default, and those that the gateways have exported.
certificates() {
	local name domains=${HANGAR_TLS_DOMAIN:-}
	echo $default
	for name in ${domains//,/ }; do
		name=${name,,}
		[ ! -r "/certificates/${name%.}.pem" ] || echo "/certificates/${name%.}.pem"
	done
}

# load FILE does nothing if the file is unchanged. HAProxy keeps the old certificate if the new one is invalid.
load() {
	local content line
	content=$(<"$1") || return
	[[ $content != "${loaded[$1]:-}" ]] || return 0

	[ -n "${loaded[$1]:-}" ] || api "new ssl cert $1" || return
	# An empty line would end the payload.
	api "set ssl cert $1 <<
$(while IFS=$'\r' read -r line; do [[ -z $line ]] || echo "$line"; done <<<"$content")
" && api "commit ssl cert $1" || return
	[ -n "${loaded[$1]:-}" ] || api "add ssl crt-list $list $1" || return
	loaded[$1]=$content
}

watch() {
	local file
	while sleep 5; do
		health || resume || true # an update that was killed may have left the only gateways on hold
		for file in $(certificates); do load "$file" || true; done # the next round tries again
	done
}

# run does not exec HAProxy, which would inherit watch as a child and wait for it when it stops.
run() {
	local file signal master
	for file in $(certificates); do
		loaded[$file]=$(<"$file")
		echo "${file/#$default/$default !*}" # the default serves only the names that no other has
	done >$list
	watch &
	haproxy -W -db -f /etc/haproxy/haproxy.cfg &
	master=$!
	# shellcheck disable=SC2064 # each trap forwards its own signal
	for signal in HUP INT TERM USR1 USR2; do trap "kill -$signal $master" $signal; done
	while kill -0 $master 2>/dev/null; do wait $master || true; done # a signal interrupts wait
	wait $master
}

case $1 in
run | health | resume | held) "$1" ;;
hold) api "$(set_weight 0 ' down$')" >/dev/null ;;
switch)
	enable=$(set_weight 1 ' 0 up$')
	commands=${enable//[^;]/}
	((${#commands} >= $2 * 3)) # S3, K2V and websites each have a backend
	api "$enable$(set_weight 0 ' 1 ')" >/dev/null
	;;
esac
