# shellcheck shell=bash
# shellcheck disable=SC2086,SC2154 # part of cluster.sh and settings.sh
# Finds the Compose project of this checkout, and Hangar's resources in it. Needs env.sh.
#
# The project name alone does not identify them. Compose names a project after its directory by
# default, so a cluster of release 1.1 may share the project "compose" with other applications.

compose_label=com.docker.compose

has_secrets() { [ -f "$(setting HANGAR_SECRETS secrets)/credentials.json" ]; }

# has_volumes PREFIX succeeds if the volumes of a cluster exist.
has_volumes() { docker volume inspect "$1_admin-1" >/dev/null 2>&1 || docker volume inspect "$1_blocks-1" >/dev/null 2>&1; }

# previous_project prints the project in which this checkout last ran a cluster, if any.
previous_project() {
	local name names
	has_secrets || return 0

	names=$(cat "$(setting HANGAR_SECRETS secrets)/project" 2>/dev/null) || # see check-volumes.sh
		names="$(docker ps --filter "label=$compose_label.project.working_dir=$PWD" --format "{{.Label \"$compose_label.project\"}}")
			$(setting COMPOSE_PROJECT_NAME | grep -vx hangar) $(stored COMPOSE_PROJECT_NAME) ${PWD##*/} hangar"

	for name in $names; do
		if has_volumes "$name"; then
			echo "$name"
			return
		fi
	done
}

# members OWNER [FLAG...] prints the id and the service of the containers in $project that belong to
# OWNER: "hangar" or "other". Containers of earlier releases and of the override file lack Hangar's
# label, and are recognized by their directory or their secrets.
members() {
	local wanted=$1 id service label directory owner
	shift
	docker ps --all --filter "label=$compose_label.project=$project" "$@" --format \
		"{{.ID}}|{{.Label \"$compose_label.service\"}}|{{.Label \"hangar.deployment\"}}|{{.Label \"$compose_label.project.working_dir\"}}" |
		while IFS='|' read -r id service label directory; do
			owner=other
			if [[ $label == compose || $directory -ef . ]] || from_moved_checkout "$id" "$directory"; then owner=hangar; fi
			[ $owner != "$wanted" ] || echo "$id $service"
		done
}

from_moved_checkout() {
	[[ $2 == */deploy/compose ]] &&
		[[ $(docker inspect --format '{{.Config.Image}} {{range .Mounts}}{{.Destination}} {{end}}' "$1") =~ ^hangar-cluster:|' /etc/hangar ' ]]
}

# containers SERVICE... prints the ids of Hangar's containers, including stopped ones. A service may be a
# regular expression.
containers() {
	local IFS='|'
	members hangar --filter label=$compose_label.oneoff=False | awk -v services="^($*)\$" '$2 ~ services {print $1}'
}

# remove_networks removes Hangar's networks, unless a container is attached, even a stopped one.
remove_networks() {
	local network
	for network in $(docker network ls --filter "label=$compose_label.project=$project" --format '{{.Name}}'); do
		[[ $network =~ ^${project}_(inside|outside|proxy)$ ]] || continue
		[ -n "$(docker ps --all --quiet --filter "network=$network")" ] || docker network rm "$network" >/dev/null
	done
}

# record_volumes CONTAINER... remembers the project's volumes that these containers use. A label cannot
# mark them: Compose offers to recreate a volume whose labels have changed, which deletes its data.
record_volumes() {
	store USED_VOLUMES "$({
		stored USED_VOLUMES | tr , '\n'
		docker inspect --format '{{range .Mounts}}{{println .Name}}{{end}}' "$@"
	} | sed -nE "/_(nats|admin|meta|blocks)-[0-9]+\$/d; /^${project}_/p" | sort -u | paste -sd , -)"
}

# owns_volume NAME succeeds if the volume is known to hold only Hangar's data.
owns_volume() {
	[ -z "$(docker ps --all --quiet --filter "volume=$1")" ] || return 1
	[[ ! $1 =~ ^($project|$(setting HANGAR_VOLUME_PREFIX "$project"))_(nats|admin|meta|blocks)-[0-9]+$ ]] || return 0
	[[ $project != "${PWD##*/}" && ,$(stored USED_VOLUMES), == *",$1,"* ]]
}

# remove_volumes must run after Hangar's containers were removed.
remove_volumes() {
	local name volume
	for name in $(printf '%s\n' "$project" "$(setting HANGAR_VOLUME_PREFIX)" | sort -u); do
		for volume in $(docker volume ls --quiet --filter "label=$compose_label.project=$name"); do
			if owns_volume "$volume"; then
				docker volume rm "$volume" >/dev/null
			else
				echo "Keeping the volume $volume, which may belong to another application."
			fi
		done
	done
}

# check_neighbours fails if Compose would replace another application's container.
check_neighbours() {
	local theirs ours common
	theirs=$(members other | cut -d ' ' -f 2)
	[ -n "$theirs" ] || return 0

	ours=$("${compose[@]}" config --services | grep -Evx "hangar|restore|${observers// /|}") # Compose 1 lists all profiles
	if observed; then ours+=" $observers"; fi
	common=$(printf '%s\n' $ours | grep -xF "$theirs") || return 0
	fail "Another application also uses the Compose project \"$project\", with the same service names: ${common//$'\n'/, }." \
		'No container was changed. To move Hangar to a project of its own, with its data, run:' \
		"  make down && make up COMPOSE_PROJECT_NAME=hangar-cluster HANGAR_VOLUME_PREFIX=$(setting HANGAR_VOLUME_PREFIX "$project")"
}

# remove_refused_start removes the containers and networks that a refused docker compose up has left
# under the default project name. They occupy the cluster's subnet.
remove_refused_start() {
	[ "$project" != hangar ] || return 0
	local project=hangar ids
	[ -z "$(members hangar --filter status=running)" ] || return 0

	ids=$(members hangar --filter "label=com.docker.compose.project.working_dir=$PWD" | cut -d ' ' -f 1)
	[ -n "$ids" ] || return 0
	quietly docker rm --volumes $ids
	remove_networks
}

# choose_subnet avoids a conflict of the default subnet.
choose_subnet() {
	local prefix id
	[ -z "$(setting HANGAR_PROXY_NETWORK)" ] || return 0
	if docker network inspect "${project}_proxy" >/dev/null 2>&1; then return; fi

	for prefix in 10.239.{39..42} 172.31.239 192.168.239; do
		id=$(docker network create --internal --subnet "$prefix.0/24" "${project}_probe-$$" 2>/dev/null) || continue
		quietly docker network rm "$id"
		[ "$prefix" != 10.239.39 ] || return 0

		warn "The subnet 10.239.39.0/24 is in use, so the balancer uses $prefix.0/24 (HANGAR_PROXY_NETWORK)."
		store HANGAR_PROXY_NETWORK "$prefix"
		return
	done
}
