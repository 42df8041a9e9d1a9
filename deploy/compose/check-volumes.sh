#!/usr/bin/env bash
# check-volumes.sh PROJECT runs in a container before all other services. Another project name selects
# other volumes, so it keeps an existing cluster from starting empty under a new name.
#
# It is a script because docker compose up does not rebuild the image of an earlier release.
set -euo pipefail
shopt -s nullglob
project=$1
record=/secrets/project

# make up keeps a copy of the lines of .env that locate the data.
if [[ -f /secrets/placement.env && -z ${PLACEMENT_SAVED:-} ]]; then
	echo ".env no longer says on which disks or hosts the data is. To restore that, run: cat secrets/placement.env >>.env" >&2
	exit 1
fi

previous=$project
if [ -f $record ]; then
	previous=$(<$record)
elif [ "$project" = hangar ]; then
	previous=compose # the default of release 1.1, which kept no record
fi

files=(/data/*)
if [[ -f /secrets/credentials.json && ${#files[@]} == 0 && $previous != "$project" && ${HANGAR_START_EMPTY:-} != yes ]]; then
	echo "These secrets belong to an existing cluster, but the volumes of the project \"$project\" are empty.
Nothing was started. If \"docker volume ls\" lists ${previous}_meta-1, continue with that data:

  docker compose down
  echo COMPOSE_PROJECT_NAME=$previous >>.env
  docker compose up -d --build

To start a new, empty cluster instead: HANGAR_START_EMPTY=yes docker compose up -d" >&2
	exit 1
fi

# A release's archive sets REQUIRE_SECRETS, because each archive has its own directory but the same volumes.
if [[ -n ${REQUIRE_SECRETS:-} && ! -f /secrets/credentials.json && ${#files[@]} != 0 ]]; then
	echo "The project \"$project\" has the data of a cluster whose secrets are not in this directory.
Its data is unchanged. If it has stopped, run \"docker compose up -d\" in its own directory.

To upgrade it, see \"Upgrade a Compose archive\" in docs/guide/compose-changes.md.
For a second cluster, set another COMPOSE_PROJECT_NAME and other ports in .env, and run ./cluster.sh up.
If its secrets are lost, remove REQUIRE_SECRETS from .env. You can then stop or delete it,
or start it with new secrets." >&2
	exit 1
fi

echo "$project" >$record
