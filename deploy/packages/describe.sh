#!/usr/bin/env bash
# Prints the version of this checkout. The number is the constant Release in
# internal/lifecycle/version.go.
#   1.2.3                      the commit that has the tag v1.2.3
#   1.2.3-dev.1847-g9ffce6e3   any other commit: the number of commits, and the hash
#   1.2.3-dev-g9ffce6e3        the same in a shallow clone, which cannot count commits
#   1.2.3-dev                  a source tree without git
# Uncommitted changes to tracked files add -dirty.
set -euo pipefail
cd "$(dirname "$0")/../.."
release=$(sed -n 's/^const Release = "\(.*\)"$/\1/p' internal/lifecycle/version.go)
if [ -z "$release" ]; then
	echo 'internal/lifecycle/version.go does not define the constant Release.' >&2
	exit 1
fi
if [ ! -e .git ] || ! commit=$(git rev-parse HEAD 2>/dev/null); then
	echo "$release-dev"
	exit
fi

dirty='' count=''
[ -z "$(git --no-optional-locks status --porcelain --untracked-files=no)" ] || dirty=-dirty
if [ -z "$dirty" ] && [ -n "$(git tag --points-at HEAD --list "v$release")" ]; then
	echo "$release"
	exit
fi
[ "$(git rev-parse --is-shallow-repository)" = true ] || count=.$(git rev-list --count HEAD)
# The length of git's own abbreviation depends on the clone.
echo "$release-dev$count-g${commit:0:8}$dirty"
