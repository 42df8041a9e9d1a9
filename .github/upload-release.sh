#!/usr/bin/env bash
# upload-release.sh TAG DIR attaches the files of make release to the GitHub release of a tag.
# A new release stays a draft until it is complete. A second call finishes an interrupted upload,
# and never replaces the files of a finished one.
set -euo pipefail
tag=$1 version=${1#v} registry=${REGISTRY,,}
source=$GITHUB_SERVER_URL/$GH_REPO/blob/$tag
cd "$2"

tags=$(gh release list --limit 1000 --json tagName --jq '.[].tagName')
if ! grep -qxF "$tag" <<<"$tags"; then
	gh release create "$tag" --draft --verify-tag --title "Hangar $version" --notes-file - <<END
\`\`\`sh
docker pull $registry/hangar:$version
helm install hangar oci://$registry/charts/hangar --version $version
\`\`\`

Read the [changelog]($source/CHANGELOG.md) before you upgrade. The guide shows how to [install]($source/docs/guide/install.md) and [verify]($source/docs/guide/verify.md) the files below. Its \`REGISTRY\` is \`$registry\`.
END
fi

# SHA256SUMS is uploaded last, and so marks a finished upload.
assets=$(gh release view "$tag" --json assets --jq '.assets[] | select(.state == "uploaded") | .name')
if ! grep -qx SHA256SUMS <<<"$assets"; then
	awk '{print $2}' SHA256SUMS | xargs gh release upload --clobber "$tag"
	gh release upload --clobber "$tag" SHA256SUMS
fi

published=$(gh release download "$tag" --pattern SHA256SUMS --output -)
if [ "$published" != "$(<SHA256SUMS)" ]; then
	echo "The release $tag already has other files, which were kept. Release this build as a new version." >&2
	exit 1
fi

prerelease=false latest=false
highest=$(printf '%s\n' "$tags" "$tag" | sed -nE '/^v[0-9]+(\.[0-9]+){2}$/p' | sort -V | tail -n 1)
if [[ $tag == *-* ]]; then prerelease=true; fi
if [[ $tag == "$highest" ]]; then latest=true; fi
gh release edit "$tag" --draft=false --prerelease=$prerelease --latest=$latest
