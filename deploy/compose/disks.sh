# shellcheck shell=bash
# shellcheck disable=SC2046,SC2154 # part of cluster.sh
# Moves the data of each zone to its HANGAR_ZONE_N_DIR. Variables such as DATA_META_1 record where a
# node's data is now, and compose.yaml mounts that place.

data_variable() { tr a-z- A-Z_ <<<"data_$1"; }

# current_place NODE prints the node's directory or volume.
current_place() { setting "$(data_variable "$1")" "$(setting HANGAR_VOLUME_PREFIX "$project")_$1"; }

# zone_directory NODE prints the directory of the node's zone, if there is one.
zone_directory() {
	local zone=${1#*-} directory
	directory=$(setting "HANGAR_ZONE_${zone}_DIR")
	echo "${directory%/}"
}

# misplaced prints the nodes whose data is not yet in their zone's directory.
misplaced() {
	local node directory
	for node in nats-{1,2,3} $storage; do
		directory=$(zone_directory "$node")
		[[ -z $directory || $(current_place "$node") == "$directory/$node" ]] || echo "$node"
	done
}

# move_data PLACE COMMAND [NODE] runs move-data.sh. Without a place, the old data is empty.
move_data() {
	local mounts=(--volume "${1:+$1:}/old" --volume "$PWD/move-data.sh:/move-data.sh:ro")
	[ -z "${3:-}" ] || mounts+=(--volume "$(zone_directory "$3"):/zone")
	docker run --rm --network none --user 0:0 --env "OWNER=$(setting HANGAR_UID 65532)" "${mounts[@]}" \
		--entrypoint bash "$(setting HANGAR_BALANCER_IMAGE "$(public_balancer_image)")" /move-data.sh "${@:2}"
}

# move_node NODE deletes the old copy only after the node runs on the new one.
move_node() {
	local node=$1 old new id
	old=$(current_place "$node")
	new=$(zone_directory "$node")/$node
	id=$(containers "$node")
	[[ $(docker inspect --format '{{range .Mounts}}{{if eq .Destination "/data"}}{{or .Name .Source}}{{end}}{{end}}' "$id") == "$old" ]] ||
		fail "$node does not keep its data in $old. Remove its /data from the override file, or unset the directory of its zone."
	move_data "$old" check "$node"

	say "Moving the data of $node to $new"
	require_replicas "$node"
	quietly docker stop "$id"
	if ! move_data "$old" copy "$node"; then
		quietly docker start "$id"
		fail "The copy failed, and $node continues with its data in $old."
	fi

	# From here on the old container must not run again: it would write to the old copy.
	quietly docker rm "$id"
	store "$(data_variable "$node")" "$new"
	sync
	up "$node"
	await_healthy $(containers "$node")
	move_data "$old" clear
}

# place_new_nodes gives nodes that have never run their directory from the start.
place_new_nodes() {
	local node old
	for node in $(misplaced); do
		old=$(current_place "$node")
		[[ $old != /* && -z $(containers "$node") ]] || continue
		if docker volume inspect "$old" >/dev/null 2>&1; then continue; fi

		move_data '' copy "$node"
		store "$(data_variable "$node")" "$(zone_directory "$node")/$node"
	done
}

move_nodes() {
	local node
	for node in $(misplaced); do move_node "$node"; done
}

clear_directories() {
	local name
	for name in $(stored_names | grep -E '^DATA_(NATS|META|BLOCKS)_[0-9]+$'); do
		[ ! -d "$(stored "$name")" ] || move_data "$(stored "$name")" clear
	done
}
