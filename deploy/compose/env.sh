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
