#!/usr/bin/env bash
# The entry of make up, restore-control, down and clean. It also works without make and Go:
#
#   [OPTION=VALUE...] cluster.sh up|restore-control|stop|delete
#
# It only finds the hangar binary of this version, whose package compose does the work.
set -euo pipefail
here=$(dirname "$0")
if [ "${PREBUILT:-}" = yes ]; then exec "${BIN:-bin}/hangar" init compose "$here" "$@"; fi

# setting NAME [DEFAULT] prints a value without spaces from the environment, or else from .env.
setting() {
	local value=${!1-$(sed -nE "s/^ *(export +)?$1 *= *['\"]?([^'\"[:space:]]*).*/\2/p" "$here/.env" 2>/dev/null | tail -n 1)}
	echo "${value:-${2:-}}"
}

program=$here/.hangar
system=$(uname -s | tr '[:upper:]' '[:lower:]')
image=$(setting HANGAR_IMAGE)
if [[ -n $image && $system != linux ]]; then
	command -v hangar >/dev/null || { echo "The image's hangar command runs only on Linux. Install the same release for $system in your PATH." >&2 && exit 1; }
	program=hangar
elif [[ ${1:-} == up || ${1:-} == restore-control || ! -x $program ]]; then
	if [ -n "$image" ]; then
		image+=:$(setting HANGAR_TAG latest)
		docker image inspect "$image" >/dev/null 2>&1 || docker pull "$image"
	else
		echo 'Compiling in a container (the first time takes a few minutes)'
		image=hangar-cluster-build
		BUILD_VERSION=$("$here/../packages/describe.sh") && export BUILD_VERSION
		GOPROXY=$(setting GOPROXY) && if [ -n "$GOPROXY" ]; then export GOPROXY; else unset GOPROXY; fi
		docker build --quiet --target build --tag $image --file "$here/Dockerfile" --build-arg "GO_IMAGE=$(setting HANGAR_GO_IMAGE golang:1.27.3)" \
			--build-arg GOPROXY --build-arg "VERSION=$BUILD_VERSION" --build-arg "HOST_OS=$system" "$here/../.." >/dev/null
	fi
	container=$(docker create "$image" true)
	docker cp "$container:/hangar" "$program.new" >/dev/null && mv -f "$program.new" "$program" && copied=yes
	docker rm "$container" >/dev/null
	[ -n "${copied:-}" ]
fi
exec "$program" init compose "$here" "$@"
