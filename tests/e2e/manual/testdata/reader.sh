# shellcheck shell=bash
# reader.sh RECIPE COMMAND...: types the commands of a page into one shell, as a reader would.
# Only the ports of 127.0.0.1 and absolute paths are changed, to those of the test. RECIPE is a
# function of pages.sh; commands that it has not reached when it returns run afterwards.
set -eo pipefail
shopt -u patsub_replacement 2>/dev/null || true
source "${0%/*}/pages.sh"
recipe=$1
commands=("${@:2}")
read -ra addresses <<<"$ADDRESSES"
declare -A reasons=() suites=() used=() fillings=() machines=() servers=()
next=0 ran=0

fail() { echo "$*" >&2; exit 1; }

# What recipes say.

# leave TEXT REASON: commands that contain TEXT are not run.
leave() { reasons[$1]=$2; }

# leave_all REASON: no further command of the page is run, unless it contains one of the further arguments.
leave_all() { all_left=$1 except=("${@:2}"); }

# compared_by SUITE [COMMAND...]: SUITE runs these commands, or else all of the page, and compares
# their output with the page.
compared_by() {
	local command
	(($# > 1)) || set -- "$1" "${commands[@]}"
	for command in "${@:2}"; do suites[$command]=$1; done
}

# long REASON: without HANGAR_LONG no further command of the page is run, and the status is 1.
long() { [ -n "$LONG" ] || { leave_all "$1; runs with HANGAR_LONG=1"; return 1; }; }

# fill PLACEHOLDER VALUE: the reader writes VALUE instead, from now on.
fill() { fillings[$1]=$2; }

# confirm COMMAND: the reader answers yes to the question that COMMAND asks on a terminal.
confirm() { fill "$1" "$1 --yes"; }

# before TEXT: runs the commands before the next command that contains TEXT.
before() {
	while [[ ${commands[next]} != *"$1"* ]]; do
		((next < ${#commands[@]})) || fail "no further command of the page contains: $1"
		type_next
	done
}

# after TEXT: the same, and that command too. What the command printed is in $HOME/printed.
after() { before "$1"; type_next; }

# fails TEXT: like after, but the command must end with an error.
fails() { before "$1"; must_fail=yes type_next; }

# repeat TEXT PATTERN...: like after, for a command that reports on background work. The reader
# repeats it until its output matches each regular expression.
repeat() {
	before "$1"
	await attempt "$next" "$ran" "${@:2}"
}

attempt() {
	local pattern
	next=$1 ran=$2
	type_next
	for pattern in "${@:3}"; do grep -qE -- "$pattern" "$HOME/printed" || return 1; done
}

# varies TEXT...: in the page's output, TEXT is an example, such as a host name, and matches anything.
varies() { printf '%s\n' "$@" >>"$OUTPUTS/varies"; }

# prints TEXT: the last command has printed TEXT.
prints() { grep -qF -- "$1" "$HOME/printed" || fail "the command did not print: $1"; }

# machine NAME: the reader goes to a machine, which has its own ports and its own /var/lib.
machine() {
	if [ -z "${machines[$1]}" ]; then
		machines[$1]=${addresses[*]:0:5}
		addresses=("${addresses[@]:5}")
	fi
	here=$1 data=$HOME/$1/var/lib/hangar
	mkdir -p "${data%/*}"
	read -r HANGAR_S3_ADDR HANGAR_CLUSTER_ADDR HANGAR_WEB_ADDR HANGAR_ADMIN_ADDR HANGAR_K2V_ADDR <<<"${machines[$1]}"
	export HANGAR_S3_ADDR HANGAR_CLUSTER_ADDR HANGAR_WEB_ADDR HANGAR_ADMIN_ADDR HANGAR_K2V_ADDR
	export HANGAR_ADMIN_ENDPOINT=http://$HANGAR_ADMIN_ADDR HANGAR_K2V_ENDPOINT=http://$HANGAR_K2V_ADDR XDG_STATE_HOME=$HOME/$1/state
}

# start [BUCKET...]: a server runs on this machine, with buckets that the reader's key owns.
start() {
	with_key hangar server --data "$data"
	buckets "$@"
}

# cluster FLAG...: hangar dev runs on this machine, with the bucket photos.
cluster() {
	with_key hangar dev --data "$data" "$@"
	HANGAR_ADMIN_ENDPOINT=$(json 'j["admin"]' <"$data/cluster.json")
	HANGAR_S3_ADDR=$(json 'j["s3"][0].removeprefix("http://")' <"$data/cluster.json")
	buckets photos
}

with_key() { HANGAR_DEFAULT_ACCESS_KEY=$AWS_ACCESS_KEY_ID HANGAR_DEFAULT_SECRET_KEY=$AWS_SECRET_ACCESS_KEY "$@"; }

buckets() {
	local name
	for name; do
		hangar bucket create "$name"
		hangar bucket allow "$name" "$AWS_ACCESS_KEY_ID" --read --write --owner
	done >/dev/null
}

# stop [MACHINE [SIGNAL]]: Ctrl-C in the terminal of the server, or worse.
stop() {
	local name=${1:-$here}
	kill -"${2:-TERM}" "${servers[$name]}" || true # a machine that was removed has ended
	wait "${servers[$name]}" || true
	unset "servers[$name]"
}

# s3 METHOD BUCKET/KEY [BODY [FLAG...]]: a request by the reader's key, without the second that aws takes to start.
s3() {
	curl -sS -X "$1" --aws-sigv4 aws:amz:hangar:s3 --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" \
		-H 'X-Amz-Content-Sha256: UNSIGNED-PAYLOAD' ${3:+--data-binary "$3"} "${@:4}" "http://$HANGAR_S3_ADDR/$2"
}

# holds BUCKET/KEY BODY: the object can be read.
holds() { [ "$(s3 GET "$1")" = "$2" ] || fail "$1 does not hold: $2"; }

# json EXPRESSION: a part of the JSON on standard input, which Python knows as j.
json() { python3 -Sc "import json, sys; j = json.load(sys.stdin); print($1)"; }

# await COMMAND...: polls another process.
await() {
	local end=$((SECONDS + 180))
	until "$@"; do
		((SECONDS < end)) || fail "gave up waiting for: $*"
		sleep 0.1
	done
}

# What pages say.

# hangar runs servers in another terminal, and returns once they serve.
hangar() {
	if [[ " $* " == *' --help '* || ! "$* " =~ ^(server|dev|join|minio|garage\ .*server)\  ]]; then
		command hangar "$@"
		return
	fi
	background "$here" hangar "$@"
	await says "$here" 'Ctrl-C stops'
	cat "$HOME/$here.log"
}

background() {
	: >"$HOME/$1.log"
	setpriv --pdeathsig KILL "${@:2}" >>"$HOME/$1.log" 2>&1 3>&- &
	servers[$1]=$!
}

says() {
	grep -q "$2" "$HOME/$1.log" && return
	kill -0 "${servers[$1]}" 2>/dev/null || fail "$1 has ended: $(cat "$HOME/$1.log")"
	return 1
}

sudo() {
	[ "$1" != -u ] || shift 2
	"$@"
}

# page_paths changes the test's paths on standard input back to those of the page.
page_paths() {
	local text name
	text=$(cat)
	for name in "${!machines[@]}"; do
		text=${text//"$HOME/$name/var/"//var/}
		text=${text//"$HOME/$name/etc/"//etc/}
	done
	printf '%s\n' "${text//"$HOME/"//}"
}

type_next() {
	local command=${commands[next]} index=$next text reason=$all_left
	next=$((next + 1))
	for text in "${except[@]}"; do
		[[ $command != *"$text"* ]] || reason=
	done
	for text in "${!reasons[@]}"; do
		[[ $command != *"$text"* ]] || { reason=${reasons[$text]} used[$text]=yes; }
	done
	if [ -n "${suites[$command]}" ]; then
		echo "reader: left out: $command  [compared by ${suites[$command]}]"
		return
	fi
	if [ -n "$reason" ]; then
		if [[ " $COMPARED " == *" $index "* && $reason != *HANGAR_LONG=1 ]]; then
			fail "the page shows output that no test compares: $command"
		fi
		echo "reader: left out: ${command%%$'\n'*}  [$reason]"
		return
	fi
	command=$(sed -E "s#(^|[ =,\"'])/(var|etc)/#\1$HOME/$here/\2/#g; s#(^|[ =,\"'])/(mnt|srv|backup|data)\b#\1$HOME/\2#g
		s#127.0.0.1:3900#$HANGAR_S3_ADDR#g; s#127.0.0.1:3902#$HANGAR_WEB_ADDR#g
		s#127.0.0.1:3903#$HANGAR_ADMIN_ADDR#g; s#127.0.0.1:3904#$HANGAR_K2V_ADDR#g" <<<"$command")
	for text in "${!fillings[@]}"; do
		command=${command//"$text"/${fillings[$text]}}
	done
	[[ ${command%% #*} != *…* ]] || fail "a placeholder is not filled in: $command"
	echo "[$SECONDS s] \$ $command"
	[ -z "$must_fail" ] || command="if $command"$'\n'"then fail 'the command has succeeded'; fi"
	if [[ " $COMPARED " == *" $index "* ]]; then
		eval "$command" >"$HOME/printed" 2>&1 </dev/null
		page_paths <"$HOME/printed" >"$OUTPUTS/$index"
	else
		eval "$command" >"$HOME/printed" </dev/null
	fi
	cat "$HOME/printed"
	ran=$((ran + 1))
}

finish() {
	local status=$? name
	((status == 0)) || tail -n 5 "$HOME"/{*.log,printed} >&3 || true
	for name in "${!servers[@]}"; do kill "${servers[$name]}" 2>/dev/null || true; done
	wait
	exit $status
}

exec 3>&1 # a failed command leaves its output redirected
trap finish EXIT
: >"$OUTPUTS/varies"
mkdir -p "$HOME"/{mnt/usb,work}
: >"$HOME/printed"
echo fail >"$HOME/.curlrc" # an error of HTTP is a failure
cd "$HOME/work"
machine home
eval "$recipe"
while ((next < ${#commands[@]})); do type_next; done
for text in "${!reasons[@]}"; do
	[ -n "${used[$text]}" ] || fail "pages.sh leaves out a command that the page does not have: $text"
done
echo "reader: ran $ran of ${#commands[@]} commands"
