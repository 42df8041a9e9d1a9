# shellcheck shell=bash
# shellcheck disable=SC2154 # part of cluster.sh
# Builds the images from a checkout. With Go on the host, that needs no registry.

# An attestation would give each build a new image id, and Compose would replace every container.
export BUILDX_NO_DEFAULT_ATTESTATIONS=1

public_balancer_image() { sed -n 's/.*HANGAR_BALANCER_IMAGE:-\([^}]*\)}.*/\1/p' compose.yaml; }

# check_balancer_image refuses an image without bash, such as haproxy:alpine.
check_balancer_image() {
	local name status=0
	name=$(setting HANGAR_BALANCER_IMAGE)
	[[ -n $name && $name != hangar-balancer:local ]] || return 0

	docker run --rm --network none --entrypoint bash "$name" -c : >/dev/null 2>&1 || status=$?
	((status == 127)) || return 0
	fail "$name has no bash, which the balancer needs. Choose another HANGAR_BALANCER_IMAGE, or remove it from .env."
}

build_images() {
	check_balancer_image
	if [ -n "$(setting HANGAR_IMAGE)" ]; then
		docker image inspect "$image" >/dev/null 2>&1 || quietly docker pull "$image"
		return
	fi
	if [ "${PREBUILT:-}" != yes ]; then
		say "Building the image (the first time takes a few minutes)"
		BUILD_VERSION=$(../packages/describe.sh) quietly "${compose[@]}" build secrets
		return
	fi
	say "Building the images"
	sed '/ AS build$/,/^$/d; s/ --from=build//; s| /out/| |' Dockerfile >"$bin/images/Dockerfile"
	quietly docker build --tag "$image" --build-arg "UID=$(setting HANGAR_UID 65532)" \
		--build-arg "BASE_IMAGE=$(setting HANGAR_BASE_IMAGE scratch)" "$bin/images"

	local public local=hangar-balancer:local
	public=$(public_balancer_image)
	case $(setting HANGAR_BALANCER_IMAGE) in
	"$local") ;;
	'')
		if docker image inspect "$public" >/dev/null 2>&1; then return; fi
		if [ ! -x /usr/sbin/haproxy ] && docker pull --quiet "$public"; then return; fi
		;;
	*) return ;;
	esac
	if [[ -x /usr/sbin/haproxy || ! -x $bin/balancer/root/bin/sync ]]; then ./balancer.sh "$bin/balancer/root"; fi
	printf 'FROM scratch\nCOPY root /\n' >"$bin/balancer/Dockerfile"
	quietly docker build --tag $local "$bin/balancer"
	store HANGAR_BALANCER_IMAGE $local
}
