#!/usr/bin/env bash
# Runs make compose-quick, after installing Docker and Compose if they are missing. The test starts its
# own engine in a network namespace, and needs no image registry.
set -euo pipefail
cd "$(dirname "$0")/.."
PATH=$PATH:/usr/sbin

# Only the test runs as root, so that the build cache keeps its owner.
sudo=()
if ((EUID != 0)); then
	sudo=(sudo --non-interactive --preserve-env)
	export GOFLAGS="${GOFLAGS:-} '-exec=${sudo[*]} env PATH=$PATH'"
fi

skip() {
	echo "No Docker engine can run here without $1: the Compose cluster is NOT tested."
	exit 0
}

"${sudo[@]}" unshare --net --mount ip link add probe type bridge || skip 'root, namespaces and bridges'
grep -Eq ' cgroup2? rw' /proc/mounts || skip 'writable cgroups'

install() {
	"${sudo[@]}" apt-get update -qq
	"${sudo[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@" >/dev/null
}

command -v dockerd >/dev/null || install docker.io apparmor
command -v docker >/dev/null || install docker-cli
"${sudo[@]}" unshare --net iptables -t nat -A POSTROUTING -j MASQUERADE || skip NAT

# Debian 12 has only Compose 1, so conda-forge's build comes first.
if ! docker compose version >/dev/null 2>&1; then
	prefix=$PWD/.tools/compose-2.29.7
	if [ -x "$prefix/bin/docker-compose" ] ||
		{ command -v micromamba >/dev/null && micromamba create -q -y -p "$prefix" -c conda-forge docker-compose=2.29.7; }; then
		export DOCKER_CONFIG=$prefix
		mkdir -p "$prefix/cli-plugins"
		ln -sf ../bin/docker-compose "$prefix/cli-plugins/"
	else
		command -v docker-compose >/dev/null || install docker-compose
	fi
fi

make compose-quick
