#!/usr/bin/env bash
# test.sh BIN publishes BIN/release to a local registry, and follows docs/guide/install.md with a new
# Docker engine. make publish-test runs it in a network namespace, where no other registry is reachable.
set -euo pipefail
cd "$(dirname "$0")/../.."
root=$PWD bin=$(realpath "$1") registry=localhost:5000/owner/hangar
release=$bin/release
version=$(basename "$release"/hangar-chart-*.tgz .tgz)
version=${version#hangar-chart-}

say() { printf '\n\033[1m--- %s\033[0m\n' "$*"; }

die() {
	echo "FAILED: $*" >&2
	exit 1
}

await() {
	local deadline=$((SECONDS + 300))
	until "$@" &>/dev/null; do
		((SECONDS < deadline)) || die "timed out waiting for: $*"
		sleep 1
	done
}

# s3 PATH [FLAG...] sends a request with the variables of hangar key env.
s3() {
	curl -sS --fail --aws-sigv4 aws:amz:hangar:s3 --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" \
		-H 'X-Amz-Content-Sha256: UNSIGNED-PAYLOAD' ${AWS_CA_BUNDLE:+--cacert "$AWS_CA_BUNDLE"} "${@:2}" "$AWS_ENDPOINT_URL/$1"
}

check_file() {
	s3 photos/cat.jpg | cmp - "$work/cat.jpg"
	echo "The file was read back from $AWS_ENDPOINT_URL."
}

store_file() {
	s3 photos -X PUT
	s3 photos/cat.jpg --upload-file "$work/cat.jpg"
	check_file
}

clean() {
	local status=$?
	if ((status != 0)); then
		tail -n 5 "$work"/*.log
		[ ! -f compose.yaml ] || docker compose logs --tail 5 || true
	fi
	docker ps --all --quiet | xargs -r docker rm --force >/dev/null || true
	jobs -p | xargs -r kill || true
	wait
	rm -rf "$work"
}

[ -z "$(ip -o address)" ] || die 'this test needs an empty network namespace: run make publish-test'
ip link set lo up
unset "${!HANGAR_@}" "${!COMPOSE_@}" "${!AWS_@}" DOCKER_CONTEXT {http,https}_proxy {HTTP,HTTPS}_PROXY
work=$(mktemp -d)
export DOCKER_HOST=unix://$work/socket HELM_CACHE_HOME=$work/helm HELM_CONFIG_HOME=$work/helm
trap clean EXIT
cd "$work"
head -c 5000000 /dev/urandom >cat.jpg

echo "{version: 0.1, http: {addr: ':5000'}, storage: {filesystem: {rootdirectory: '$work/registry'}}}" >registry.yaml
docker-registry serve registry.yaml &>registry.log &
dockerd --host "$DOCKER_HOST" --dns 127.0.0.1 --containerd-namespace "hangar-publish-$$" \
	--data-root "$work/data" --exec-root "$work/run" --pidfile "$work/pid" &>dockerd.log &
await curl --fail http://localhost:5000/v2/
await docker version

say 'Publishing, twice'
(cd "$release" && sha256sum --check SHA256SUMS)
! grep '~' "$release/SHA256SUMS" || die 'GitHub would rename these files'
make --no-print-directory -C "$root" publish BIN="$bin"
make --no-print-directory -C "$root" publish BIN="$bin" >/dev/null

say 'One container'
docker run -d --restart unless-stopped --name hangar -v hangar:/data -p 127.0.0.1:3900:3900 -p 127.0.0.1:3903:3903 "$registry/hangar:$version"
await docker exec hangar hangar health
docker logs hangar
docker exec hangar hangar status
eval "$(docker exec hangar hangar key env default)"
store_file

say 'A new container with another setting'
docker stop -t 60 hangar
docker rm hangar
docker run -d --restart unless-stopped --name hangar -v hangar:/data -p 127.0.0.1:3900:3900 -p 127.0.0.1:3903:3903 \
	-e HANGAR_NEW_STORE=false "$registry/hangar:$version"
await docker exec hangar hangar health
check_file
docker rm --force hangar

say 'The pulled image is the one in the archive'
docker load -i "$release"/hangar-image-*.tar
layers=$(docker image inspect --format '{{.RootFS.Layers}}' "hangar:$version" "$registry/hangar:$version")
[ "$(uniq <<<"$layers" | wc -l)" = 1 ] || die "the images differ: $layers"

say 'The chart names the published images'
helm pull --plain-http "oci://$registry/charts/hangar" --version "$version"
cmp "hangar-$version.tgz" "$release/hangar-chart-$version.tgz"
for mode in cluster single; do
	helm template hangar "hangar-$version.tgz" --kube-version 1.34.0 --set mode=$mode |
		sed -n 's/^[ -]*image: //p' | sort -u | xargs -n 1 docker pull --quiet
done

say "MinIO's replacement has its shell"
docker run --rm --entrypoint sh "$registry/hangar-minio:$version" -c 'ls /NOTICE && minio --version'

say 'The Compose cluster'
tar -xzf "$release/hangar-compose-$version.tar.gz"
cd "hangar-compose-$version/deploy/compose"
docker compose up -d
docker compose run --rm -T hangar status
eval "$(docker compose run --rm -T hangar key env default)"
store_file

say 'The steps of an upgrade, and a zone that moves to another disk'
echo '# a line of the operator' >>.env
tar -xzf "$release/hangar-compose-$version.tar.gz" -C ../.. --strip-components 1 --exclude .env --exclude secrets
docker tag "$registry/hangar-cluster:$version" "$registry/hangar-cluster:next"
sed -i 's/^HANGAR_TAG=.*/HANGAR_TAG=next/' .env
mkdir "$work/disk"
HANGAR_ZONE_1_DIR=$work/disk ./cluster.sh up
grep -q 'a line of the operator' .env || die 'the upgrade replaced .env'
running=$(docker ps --format '{{.Image}}' | sort -u | paste -sd ' ')
[ "$running" = "$registry/hangar-balancer:$version $registry/hangar-cluster:next" ] || die "these images run: $running"
[ -d "$work/disk/blocks-1" ] || die 'the zone has not moved'
check_file

say 'Another copy of the archive does not take over the cluster'
mkdir "$work/other"
tar -xzf "$release/hangar-compose-$version.tar.gz" -C "$work/other" --strip-components 1
pushd "$work/other/deploy/compose" >/dev/null
! ./cluster.sh up &>refusal || die 'cluster.sh started the cluster with new secrets'
grep 'secrets are not in this directory' refusal
for command in stop delete; do
	! ./cluster.sh $command &>refusal || die "cluster.sh $command acted on the cluster of another directory"
	grep 'secrets are not in this directory' refusal
done
check_file
! docker compose up -d &>/dev/null || die 'Compose started the cluster with new secrets'
docker compose logs check-volumes | grep 'secrets are not in this directory'
popd >/dev/null
docker compose up -d
await s3 photos/cat.jpg
check_file

say 'Passed'
