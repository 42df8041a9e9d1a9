# shellcheck shell=bash
# Reads and edits .env in the current directory. Comments and other lines stay as they are.

fail() {
	printf '%s\n' "$@" >&2
	exit 1
}

warn() { printf 'Warning: %s\n' "$*" >&2; }

# stored NAME prints a value from .env.
stored() {
	[[ -f .env && $(<.env) == *"$1"* ]] || return 0
	tr -d '\r' <.env | sed -nE "s/^ *(export +)?$1 *= *//p" | tail -n 1 |
		sed -E -e "s/^'([^']*)'.*/\1/" -e t -e 's/^"([^"]*)".*/\1/' -e t -e 's/ +(#.*)?$//'
}

stored_names() { [ ! -f .env ] || sed -nE 's/^ *(export +)?([A-Z][A-Z0-9_]*) *=.*/\2/p' .env; }

# setting NAME [DEFAULT] prints the value that Compose uses: the environment overrides .env.
setting() {
	local value=${!1-$(stored "$1")}
	printf '%s\n' "${value:-${2:-}}"
}

# storable VALUE fails for characters that Compose 1 and 2 have no common way to escape.
storable() { case $1 in *\'* | *$'\n'* | *\$\{* | *\\*) return 1 ;; esac }

# store NAME VALUE sets a variable in .env and in the environment. An empty value removes it.
store() {
	if [ -n "$2" ]; then export "$1=$2"; else unset "$1"; fi
	[ "$(stored "$1")" != "$2" ] || return 0
	(
		umask 077 # .env may hold passwords
		touch .env
		{
			awk "!/^ *(export +)?$1 *=/" .env
			case $2 in
			'') ;;
			*[!A-Za-z0-9_.,:/-]*) printf "%s='%s'\n" "$1" "$2" ;;
			*) printf '%s=%s\n' "$1" "$2" ;;
			esac
		} >.env.new
		mv .env.new .env
	)
}

# passed SERVICE prints the names of the settings that a service takes from .env.
passed() { sed -n "/^  $1:/,/^\$/s/^      \([A-Z0-9_]*\):\$/\1/p" settings.yaml; }

# names_file NAME succeeds if the value of this setting is the path of a file.
names_file() { [[ $1 =~ _(FILE|CA|TLS_CERT|TLS_KEY)$ ]]; }

# wanted meta|blocks prints the configured number of nodes.
wanted() {
	case $1 in
	meta) setting HANGAR_META_NODES "$(setting HANGAR_ZONES 3)" ;;
	blocks) setting HANGAR_BLOCK_NODES "$(setting HANGAR_ZONES 3)" ;;
	esac
}

# defined meta|blocks prints the number of nodes, including nodes that have yet to be decommissioned.
defined() {
	{
		wanted "$1"
		grep -hs "^  $1-[0-9]*:" generated.yaml zones.yaml | cut -d : -f 1 | tr -dc '0-9\n' || true
	} | sort -n | tail -n 1
}

# nodes KIND FIRST LAST prints service names.
nodes() {
	local i
	for ((i = $2; i <= $3; i++)); do echo "$1-$i"; done
}

# variable PREFIX SERVICE prints a name such as DATA_META_1.
variable() { tr a-z- A-Z_ <<<"$1_$2"; }

several_hosts() { [ -n "$(setting HANGAR_ZONE_HOSTS)" ]; }

own_zone() { setting HANGAR_HOST_ZONE 1; }

# zone_host ZONE prints the address of a zone's host.
zone_host() { setting HANGAR_ZONE_HOSTS | cut -d , -f "$1"; }

# zone_bind prints the address at which this host listens for the other two.
zone_bind() { setting HANGAR_ZONE_BIND "$(zone_host "$(own_zone)")"; }

other_hosts() { setting HANGAR_ZONE_HOSTS | tr , '\n' | sed "$(own_zone)d"; }

# here SERVICE... prints the services that run on this host.
here() {
	local service retired
	retired=$(setting RETIRED_SERVICES)
	for service; do [[ ,$retired, == *",$service,"* ]] || echo "$service"; done
}

# growing succeeds while this host still runs zones that belong on other hosts.
growing() { several_hosts && [ -n "$(here meta-2 meta-3)" ]; }

# data_variables prints the names of the variables that hold a node's directory.
data_variables() { stored_names | sed -nE '/^DATA_(NATS|META|BLOCKS)_[0-9]+$/p'; }

# save_placement copies the lines of .env that locate the data to the secrets. Without these lines, nodes
# would start on empty volumes, so settings.sh and check-volumes.sh refuse an .env that has lost them.
save_placement() {
	local file
	file=$(setting HANGAR_SECRETS secrets)/placement.env
	[[ -n $(data_variables)$(stored HANGAR_ZONE_HOSTS) || -f $file ]] || return 0

	store PLACEMENT_SAVED yes
	grep -E '^(DATA_(NATS|META|BLOCKS)_[0-9]+|(ZONE|MOVING)_[A-Z0-9_]+|HANGAR_(ZONE_HOSTS|ZONE_BIND|ZONE_PORTS|HOST_ZONE|UID|VOLUME_PREFIX)|COMPOSE_(FILE|PROJECT_NAME)|RETIRED_SERVICES|AWAIT_HANDOVER|PLACEMENT_SAVED)=' .env >"$file.new"
	mv "$file.new" "$file"
}
