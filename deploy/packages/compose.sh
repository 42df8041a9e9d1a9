#!/usr/bin/env bash
# compose.sh VERSION [REGISTRY] prints an archive of the Compose deployment that runs a release's images.
# It has the paths of a checkout, so the manual applies to both.
#
# release.sh runs it in an export of the commit. In a checkout, deploy/compose may hold secrets.
set -euo pipefail
cd "$(dirname "$0")/../.."
version=$1 prefix=${2:+$2/}
if [ -e .git ]; then
	echo 'This script does not run in a checkout. Use make release.' >&2
	exit 1
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# With the version in the directory's name, unpacking a newer archive overwrites nobody's .env.
name=hangar-compose-$version
mkdir "$work/$name"
cp -r --parents LICENSE CHANGELOG.md docs deploy/compose deploy/observability "$work/$name/"
cd "$work/$name/deploy/compose"

# There is no source to build from, and Compose would hide a failed pull behind a failed build.
rm Dockerfile
sed -i '/^    build:$/,/^    [a-z]/{/^    build:$/d; /^      /d}' compose.yaml

cat >.env <<END
# The settings of this cluster: see docs/reference/compose.md.
# An upgrade keeps this directory, this file and secrets/: see docs/guide/compose-changes.md.
HANGAR_IMAGE=${prefix}hangar-cluster
HANGAR_TAG=$version
HANGAR_BALANCER_IMAGE=${prefix}hangar-balancer:$version
# Refuses to start on the volumes of a cluster that was started in another directory.
REQUIRE_SECRETS=yes
END
chmod -R u=rwX,go=rX,a-s "$work/$name"
chmod 600 .env # users add passwords to it

tar -C "$work" --format=gnu --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner -cf - "$name" | gzip -n
