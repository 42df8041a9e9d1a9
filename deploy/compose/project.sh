# shellcheck shell=bash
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
# shellcheck disable=SC2154 # the caller sets project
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
