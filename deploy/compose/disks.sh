# shellcheck shell=bash
# shellcheck disable=SC2046,SC2154 # part of cluster.sh
# Moves the data of each zone to its HANGAR_ZONE_N_DIR. Variables such as DATA_META_1 record where a
# node's data is now, and compose.yaml mounts that place.

# current_place NODE prints the node's directory or volume.
current_place() { setting "$(variable data "$1")" "$(setting HANGAR_VOLUME_PREFIX "$project")_$1"; }

# zone_directory NODE prints the directory of the node's zone, if there is one, as Docker spells it.
zone_directory() {
	local zone=${1#*-} directory
	((zone != 1)) || zone=$(own_zone)
	directory=$(setting "HANGAR_ZONE_${zone}_DIR" | tr -s /)
	[ -n "$directory" ] || return 0
	(cd "$directory" 2>/dev/null && pwd) || echo "${directory%/}" # the operator may lack the permission
}

# misplaced prints the nodes whose data is not yet in their zone's directory.
misplaced() {
	local node directory
	for node in $(here nats-{1,2,3}) $storage; do
		directory=$(zone_directory "$node")
		[[ -z $directory || $(current_place "$node") == "$directory/$node" ]] || echo "$node"
	done
}

# set_place NODE DIRECTORY records durably where the node's data is. An empty directory means its volume.
set_place() {
	store "$(variable data "$1")" "$2"
	save_placement
	sync .env . "$secrets/placement.env"
}

# uses_place NODE PLACE succeeds if the node's container mounts this volume or directory.
uses_place() {
	local mounted
	mounted=$(inspect "$(containers "$1")" 'range .Mounts}}{{if eq .Destination "/data"}}{{or .Name .Source}}{{end}}{{end')
	[ "${mounted#/host_mnt}" = "$2" ] # Docker Desktop adds the prefix
}

# move_data PLACE COMMAND [NODE] runs move-data.sh. Without a place, the old data is empty.
move_data() {
	local name=${project}_move-data mounts=(--volume "${1:+$1:}/old" --volume "$PWD/move-data.sh:/move-data.sh:ro")
	[ -z "${3:-}" ] || mounts+=(--volume "$(zone_directory "$3"):/zone")

	# The copy of an interrupted make up may still run, and would mix its files with this one's.
	if docker container inspect "$name" >/dev/null 2>&1; then quietly docker rm --force "$name"; fi
	docker run --rm --name "$name" --network none --user 0:0 --env "OWNER=$(setting HANGAR_UID 65532)" "${mounts[@]}" \
		--entrypoint bash "$(setting HANGAR_BALANCER_IMAGE "$(public_balancer_image)")" /move-data.sh "${@:2}"
}

refuse_override() { fail "The override file sets /data of $1. Remove that line, or unset the directory of its zone."; }

# move_node NODE deletes the old copy only after the node serves its replicas from the new one.
move_node() {
	local node=$1 old new id recorded
	old=$(current_place "$node")
	recorded=$(stored "$(variable data "$node")")
	new=$(zone_directory "$node")/$node
	id=$(containers "$node")

	say "Moving the data of $node from $old to $new"
	require_stoppable "$node"
	quietly docker stop "$id"
	if ! move_data "$old" copy "$node"; then
		quietly docker start "$id"
		fail "The copy failed, and $node continues with its data in $old."
	fi

	# From here on the old container must not run again: it would write to the old copy.
	quietly docker rm "$id"
	set_place "$node" "$new"
	up "$node"
	if uses_place "$node" "$old"; then
		set_place "$node" "$recorded"
		move_data "$new" clear
		refuse_override "$node"
	fi

	# A node on an empty directory would be healthy too, but as a new node without replicas.
	if ! { uses_place "$node" "$new" && await_back "$node"; }; then
		fail "Not all replicas are available after the move of $node, so its old copy stays in $old. See hangar status."
	fi
	move_data "$old" clear
}

# place_new_nodes gives nodes that have never run their directory from the start, and lists them in $placed.
place_new_nodes() {
	local node old command=copy
	placed=
	if has_secrets; then command=adopt; fi

	for node in $(misplaced); do
		old=$(current_place "$node")
		[[ $old != /* && -z $(containers "$node") ]] || continue
		if docker volume inspect "$old" >/dev/null 2>&1; then continue; fi

		move_data '' $command "$node"
		set_place "$node" "$(zone_directory "$node")/$node"
		placed+=" $node"
	done
}

move_nodes() {
	local node flags=()
	for node in $(misplaced); do
		uses_place "$node" "$(current_place "$node")" || refuse_override "$node"
		move_data "$(current_place "$node")" check "$node"
	done

	for node in $(misplaced); do
		move_node "$node"
		[[ $node == nats-* ]] || flags+=(--fit "$(inspect "$(containers "$node")" .Config.Hostname)")
	done
	((${#flags[@]} > 0)) || return 0

	say "Setting the capacities to the sizes of the new disks"
	hangar layout resize --yes "${flags[@]}" </dev/null || fail "The data has moved. To finish, run: hangar layout resize ${flags[*]}"
}

clear_directories() {
	local name
	for name in $(data_variables); do
		if [ -d "$(stored "$name")" ]; then
			move_data "$(stored "$name")" clear
		else
			warn "$(stored "$name") is not accessible, so its data was not deleted."
		fi
	done
}
