#!/usr/bin/env bash
# Prints the path of a repository from which Go can fetch the modules of this checkout. Go looks
# for a commit only below branches and tags, and the checkout of a pull request has neither.
set -euo pipefail
cd "$(dirname "$0")/.."
origin=$PWD/.tools/origin.git
rm -rf "$origin"
git clone --quiet --bare --shared . "$origin"
git -C "$origin" update-ref refs/heads/checked-out "$(git rev-parse HEAD)"
echo "$origin"
