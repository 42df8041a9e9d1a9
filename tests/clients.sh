#!/usr/bin/env bash
# Fetches the clients, proxies and libraries of the end-to-end tests into .tools. Clients have
# pinned versions, whatever the machine has installed. It needs no privileges and changes nothing
# outside the checkout and the package managers' caches. A test skips if its program could not be
# fetched. HANGAR_TEST_ALL_CLIENTS=yes adds the large clients.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
tools=$(dirname "$here")/.tools
mkdir -p "$tools/bin"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# has reports whether the tests will find a program. The shim of a version manager does not count,
# because it may point nowhere.
has() {
	local path
	[ -x "/usr/bin/$1" ] || [ -x "$tools/bin/$1" ] || { path=$(type -P "$1") && [[ $path != */shims/* ]]; }
}

# private_apt lets apt-get download work with package lists of our own.
private_apt() {
	command -v apt-get >/dev/null || return 1
	[ ! -d "$work/lists" ] || return 0
	mkdir -p "$work/lists/partial" "$work/cache"
	printf 'Dir::State::Lists "%s";\nDir::Cache "%s";\nAPT::Sandbox::User "%s";\n' "$work/lists" "$work/cache" "$(id -un)" >"$work/apt.conf"
	export APT_CONFIG=$work/apt.conf
	apt-get update -qq
}

# from_apt unpacks the programs of a package, if the libraries that they need are installed.
from_apt() {
	private_apt && mkdir "$work/$1" && (cd "$work/$1" && apt-get download -qq "$1" && dpkg-deb -x ./*.deb .) || return 1
	local programs
	mapfile -t programs < <(find "$work/$1" -path '*/usr/*bin/*' -type f)
	[[ $(ldd "${programs[@]}" 2>&1) != *'not found'* ]] && mv -t "$tools/bin" "${programs[@]}"
}

from_pip() {
	python3 -m venv --clear "$tools/python/$1" >/dev/null &&
		"$tools/python/$1/bin/pip" install --quiet --disable-pip-version-check --only-binary :all: "$2" &&
		ln -sf "../python/$1/bin/$1" "$tools/bin/$1"
}

from_conda() { "$here/clients/conda.sh" "$2" "$1"; }

# pin METHOD PROGRAM PACKAGE installs exactly that version of a program, or none.
pin() {
	local stamp=$tools/bin/.$2.version
	[ -x "$tools/bin/$2" ] && [ "$(cat "$stamp" 2>/dev/null)" = "$3" ] && return
	echo "Fetching $3 into .tools"
	rm -f "$tools/bin/$2" "$stamp"
	if "$@"; then
		echo "$3" >"$stamp"
	else
		echo "The tests with $2 are skipped: fetching it needs ${needs[$1]}, and access to the registry."
	fi
}

declare -A needs=([from_pip]="Python with venv" [from_conda]=micromamba)
pin from_pip aws awscli==1.46.2
pin from_pip s3cmd s3cmd==2.4.0
pin from_conda rclone rclone=1.73.3
pin from_conda restic restic=0.18.1
for program in prometheus promtool nginx caddy; do
	has "$program" || from_apt "$program" || echo "The tests with $program are skipped: install it to run them."
done
for program in chromium curl duplicity; do
	has "$program" || echo "The tests with $program are skipped: install it to run them."
done
if [ ! -x "$tools/haproxy/usr/sbin/haproxy" ]; then
	{ { has haproxy || private_apt; } && "$here/../deploy/compose/balancer.sh" "$tools/haproxy"; } ||
		echo "The tests with HAProxy are skipped: install it to run them."
fi

for install in "$here"/clients/*/install.sh; do
	"$install" ${HANGAR_TEST_ALL_CLIENTS:+all} ||
		echo "Some tests with the clients of $(dirname "$install") are skipped: the installation failed, see above."
done
