#!/usr/bin/env bash
# all.sh run|status [PATTERN]
#
# Runs, one at a time, the suites of tests/suites.sh that have not passed on this source tree, and lists
# the state of each. PATTERN selects suites by name. The exit code is 0 only if all selected suites have
# passed. Results and logs are kept in bin/suites. The Makefile calls this from the repository's root.
set -euo pipefail
mode=$1
pattern=${2:-.}
state=bin/suites

# source_tree prints a hash of the names and contents of all files that git does not ignore.
source_tree() {
	local files file
	files=$(git ls-files -z --cached --others --exclude-standard | while IFS= read -r -d '' file; do
		[ ! -f "$file" ] || printf '%s\n' "$file"
	done | LC_ALL=C sort -u) || return
	{ echo "$files" && git hash-object --stdin-paths <<<"$files"; } | git hash-object --stdin
}

# missing prints the requirements that this machine does not meet. Any other word names a program.
missing() {
	local need
	for need in $1; do
		case $need in
		root) [ "$(id -u)" -eq 0 ] || echo root ;;
		netns) { [ -c /dev/net/tun ] && unshare --net true; } 2>/dev/null || echo 'network namespaces' ;;
		loop-devices) losetup --find &>/dev/null || echo 'loop devices' ;;
		docker) docker info &>/dev/null || echo 'a running Docker' ;;
		cluster) [[ -n ${KUBECONFIG:-} && -n ${PUSH:-}${IMPORT:-} ]] || echo 'KUBECONFIG with PUSH or IMPORT' ;;
		peers) [ -x "${PEERS:-}/garage" ] || command -v cargo >/dev/null || echo 'cargo or PEERS' ;;
		*) command -v "$need" >/dev/null || echo "$need" ;;
		esac
	done | paste -sd, - | sed 's/,/, /g'
}

# load reads the last record of a suite into result, tested_tree and details, and sets log.
load() {
	result='' tested_tree='' details=''
	log=$state/$1.log
	[ ! -f "$state/$1.result" ] || read -r result tested_tree details <"$state/$1.result"
}

# run_make runs a suite without the caller's variables that would narrow or redirect it.
run_make() {
	unset MAKEFLAGS RUN SEEDS SEED_COUNT SUITES PACKAGE FUZZTIME FUZZ_TARGETS PUSH IMPORT
	unset HANGAR_SEED HANGAR_LENGTH HANGAR_TEST_SEEDS HANGAR_TEST_SEQUENCE HANGAR_TEST_BIN
	make --no-print-directory "$@"
}

# stop ends the running suite, which has a process group of its own.
stop() {
	stopped=yes
	[ -z "$job" ] || kill -TERM -- "-$job" 2>/dev/null || true
}

run() {
	local name=$1 needs=$2 began=$SECONDS commit
	shift 2
	load "$name"
	if [[ -n $stopped || $result/$tested_tree == passed/"$tree" || -n $(missing "$needs") ]]; then
		return
	fi

	tested_tree=$(source_tree)
	commit=$(git describe --always --dirty --exclude='*')
	mkdir -p "$(dirname "$log")"
	echo "stopped $tested_tree at $commit" >"$state/$name.result"
	echo "$(date +%H:%M) $name: make $* >$log"

	set -m
	run_make "$@" </dev/null >"$log" 2>&1 &
	job=$!
	set +m
	[ -z "$stopped" ] || stop

	result=passed
	wait "$job" || result=failed
	job=
	[ -z "$stopped" ] || return 0

	tree=$(source_tree)
	[ "$tree" = "$tested_tree" ] || tested_tree=changed
	echo "$result $tested_tree at $commit in $((SECONDS - began)) s" >"$state/$name.result"
	echo "$(date +%H:%M) $name: $result"
}

# print_skips prints the reasons for skipped tests in the runner's summaries that CI would not accept.
print_skips() {
	awk 'FILENAME == ARGV[1] { if (/^[^#]/) allowed[$0]; next }
		/^Skipped:$/, /^$/ {
			if (!sub(/^  /, "") || /^ / || seen[$0]++) next
			for (reason in allowed) if ($0 ~ reason) next
			print "              skipped tests: " $0
		}' .ci/allowed-skips "$log"
}

show() {
	local name=$1 lacks
	load "$name"
	selected=$((selected + 1))
	if [ "$result/$tested_tree" = "passed/$tree" ]; then
		passed=$((passed + 1))
		echo "passed      $name $details"
		print_skips
		return
	fi

	lacks=$(missing "$2")
	if [ "$tested_tree" = "$tree" ]; then
		printf '%-11s %s\n' "$result" "$name $details: see $log"
	elif [ -n "$lacks" ]; then
		echo "cannot run  $name: needs $lacks"
	else
		echo "not run     $name${result:+ ($result on another tree, $details)}"
	fi
}

# each_suite calls a function with the arguments of each selected suite.
each_suite() {
	action=$1
	# shellcheck source=/dev/null
	. tests/suites.sh
}

suite() {
	if [[ $1 =~ $pattern ]]; then
		"$action" "$@"
	fi
}

tree=$(source_tree)
job='' stopped='' selected=0 passed=0
if [ "$mode" = run ]; then
	trap stop INT TERM HUP
	each_suite run
	echo
fi

each_suite show
echo "$passed of $selected suites have passed on this source tree."
[[ $selected -gt 0 && $passed -eq $selected ]]
