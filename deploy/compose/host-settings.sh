# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # part of settings.sh
# Checks the options ZONE_HOSTS, JOIN and ZONE, and unpacks the join file that hosts.sh writes.

# read_join_file takes the other host's settings, unless the environment has others.
read_join_file() {
	local line name value settings ca
	[[ $JOIN == /* ]] || JOIN=$caller/$JOIN
	settings=$(tar -xOf "$JOIN" secrets/hosts.env) || refuse "JOIN=$JOIN is not a join file that make up has written."
	HANGAR_HOST_ZONE=${ZONE:-$(stored HANGAR_HOST_ZONE)}
	[[ $HANGAR_HOST_ZONE == [123] ]] || refuse "JOIN needs ZONE, this host's position in ZONE_HOSTS: ZONE=2 on the second host."

	if has_secrets; then
		ca=$(tar -xOf "$JOIN" secrets/ca.crt)
		[ "$ca" = "$(cat "$(setting HANGAR_SECRETS secrets)/ca.crt")" ] || refuse 'This checkout has the secrets of another cluster. Use a new checkout.'
		settings=$(grep -Ev '^(AWAIT_HANDOVER|HANGAR_[A-Z0-9]+_(BIND|PORT))=' <<<"$settings") # these are only initial values
	elif has_volumes "$project"; then
		refuse "This host already has the volumes of a cluster, ${project}_*. Choose another COMPOSE_PROJECT_NAME."
	fi

	while IFS= read -r line; do
		name=${line%%=*}
		value=${line#*=}
		grep -qxF "$name" <<<"$known" || refuse "The join file sets $name, which is unknown here. Use the same version on all hosts."
		[ -z "${!name+set}" ] || continue

		[[ $name != *_BIND || $value != own-address ]] || value=$(zone_bind)
		if names_file "$name" && [[ $value == /* && $value != /etc/hangar/* && $value != /secrets/* && ! -f $value ]]; then
			refuse "The cluster needs the file $value ($name). Copy it to this host."
		fi
		printf -v "$name" %s "$value"
	done <<<"$settings"
}

# unpack_secrets replaces each file atomically, because running processes reload them. It keeps newer
# files: an old join file must not undo the rotation of a password or of the root key.
unpack_secrets() (
	mkdir -p "$(setting HANGAR_SECRETS secrets)"
	cd "$(setting HANGAR_SECRETS secrets)" || exit
	unpacked=$(mktemp -d .join.XXXXXX)
	trap 'rm -rf "$unpacked"' EXIT

	tar -xopf "$JOIN" -C "$unpacked" --strip-components 1 --exclude secrets/project --exclude secrets/placement.env
	((EUID != 0)) || chown -R "$HANGAR_UID" "$unpacked"/*/

	# A missing directory moves with its content. Once credentials.json exists, the secrets count as complete.
	while IFS= read -r path; do
		if [[ -e $unpacked/$path && ! -d $path && $unpacked/$path -nt $path ]]; then mv -f "$unpacked/$path" "$path"; fi
	done <<<"$(cd "$unpacked" && find . ! -name credentials.json ! -name .gitignore && echo credentials.json)"
)

# choose_zone_ports runs once. Forwarders are subject to other firewall rules than published ports, so
# a host of release 1.2, which has generated-host.yaml, changes only on request.
choose_zone_ports() {
	HANGAR_ZONE_PORTS=forwarded
	if [[ -f generated-host.yaml || $(zone_bind) == 0.0.0.0 ]] ||
		[[ $(docker info --format '{{.SecurityOptions}} {{.OperatingSystem}}') =~ rootless|userns|Desktop ]]; then
		HANGAR_ZONE_PORTS=published
	fi
}

check_hosts() {
	local name='[A-Za-z0-9][A-Za-z0-9.-]*'
	[ -z "${ZONE_HOSTS:-}" ] || HANGAR_ZONE_HOSTS=$(tr -s ' ,' , <<<"$ZONE_HOSTS")
	if has_secrets; then
		[ "$(own_zone)" = "$(stored HANGAR_HOST_ZONE | grep . || echo 1)" ] || refuse "A host's zone cannot change."
	elif [[ -z ${JOIN:-} && -n $(setting HANGAR_HOST_ZONE) ]]; then
		refuse "This host lacks the cluster's secrets. Run: make up JOIN=hangar-join.tar"
	fi
	if ! several_hosts; then
		[ -z "$(stored RETIRED_SERVICES)" ] || refuse 'This cluster has zones on other hosts, so it needs HANGAR_ZONE_HOSTS.'
		return
	fi

	[[ $(setting HANGAR_ZONE_HOSTS) =~ ^$name,$name,$name$ && -z $(setting HANGAR_ZONE_HOSTS | tr , '\n' | sort | uniq -d) ]] ||
		refuse 'ZONE_HOSTS must be three different IPv4 addresses or names, with the first host first.'
	[[ ! ,$(setting HANGAR_ZONE_HOSTS), =~ ,(127\.|0\.0\.0\.0,|localhost,) ]] || refuse 'ZONE_HOSTS needs the addresses at which the hosts reach each other.'
	[[ $(zone_bind) =~ ^[0-9.]+$ ]] || refuse 'With names in ZONE_HOSTS, set HANGAR_ZONE_BIND to the IPv4 address to listen on.'
	[[ $(defined meta)$(defined blocks) == 33 && ${META:-3}${BLOCKS:-3}${ZONES:-3} == 333 ]] ||
		refuse 'A cluster on three hosts has three zones. To shrink a cluster before it moves, run: make up META=3 BLOCKS=3'

	case $(setting HANGAR_ZONE_PORTS) in
	forwarded | published) ;;
	'') choose_zone_ports ;;
	*) refuse 'HANGAR_ZONE_PORTS must be forwarded or published.' ;;
	esac

	# A wrong zone would start a second NATS server of the same name.
	if [ -z "$(setting HANGAR_ZONE_BIND)" ] && command -v ip >/dev/null && [ -z "$(ip -o address show to "$(zone_bind)")" ]; then
		refuse "Zone $(own_zone) is at $(zone_bind), which is not an address of this host. Behind NAT, set HANGAR_ZONE_BIND."
	fi

	# A host runs only its own zone if it is new, or already uses zone.yaml without a move in progress.
	if [[ $(stored COMPOSE_FILE) == *:zone.yaml* && -z $(stored MOVING_ALIAS) ]] ||
		{ ! has_volumes "$(setting HANGAR_VOLUME_PREFIX "$project")" && [ -z "$(stored DATA_META_2)$(stored DATA_META_3)" ]; }; then
		RETIRED_SERVICES=admin-2,blocks-2,blocks-3,meta-2,meta-3,nats-2,nats-3
	fi
}
