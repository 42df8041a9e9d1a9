#!/usr/bin/env bash
# Tries the Debian package as somebody at home would, in a Debian that debootstrap
# made, with its own systemd: installed, started, used by a real client, upgraded,
# removed, purged, and put over the stored data of the first release. Needs root,
# debootstrap and rclone. The network inside leads nowhere.
#
# PACKAGES is a folder with packages for this machine.
set -euo pipefail
cd "$(dirname "$0")/../.."
PACKAGES=${PACKAGES:-bin/packages} GO=${GO:-go}
debian=$PWD/.tools/debian work=$(mktemp -d) first=tests/upgrade/testdata/b78d760.tar.gz
arch=$(dpkg --print-architecture)

say() { printf '\n\033[1m--- %s\033[0m\n' "$*"; }
die() {
	echo "FAILED: $*" >&2
	[ -z "${system:-}" ] || inside journalctl --no-pager -n 40 -u 'hangar*' >&2 || true
	exit 1
}
clean() {
	if [ -n "${boot:-}" ]; then
		kill -KILL "$boot" || true # and with it all that runs inside
		wait "$boot" 2>/dev/null || true
		for _ in $(seq 100); do
			find "$group" -depth -type d -exec rmdir {} + 2>/dev/null && break
			sleep 0.1
		done
		umount "$work/root"
	fi
	rm -rf "$work"
}
trap clean EXIT

if [ ! -e "$debian/etc/debian_version" ]; then
	say 'A Debian (once; a minute)'
	debootstrap --variant=minbase --include=systemd,systemd-sysv,iproute2 bookworm "$debian.new" >"$work/debootstrap.log" || { tail "$work/debootstrap.log"; exit 1; }
	mv "$debian.new" "$debian"
fi

# What happens inside is written beside the Debian, not into it.
mkdir "$work"/{root,changes,scratch}
mount -t overlay overlay -o "lowerdir=$debian,upperdir=$work/changes,workdir=$work/scratch" "$work/root"
# shellcheck disable=SC2012 # the newest of names that we gave
newest() { ls -t "$PACKAGES/$1"_*_"$arch".deb | head -1; }
cp "$(newest hangar)" "$work/root/root/hangar.deb" || die "there is no package for $arch in $PACKAGES: make packages"
cp "$(newest hangar-services)" "$work/root/root/services.deb"
cp "$first" "$work/root/root/first.tar.gz"

group=$(findmnt -n -t cgroup2 -o TARGET | head -1)/hangar-packages-$$
mkdir "$group"
tests/packages/boot.sh "$work/root" "$group" &
boot=$!
inside() { nsenter --target "$system" --all -- "$@"; }
for _ in $(seq 200); do
	system=$(pgrep -P "$boot" || true)
	[ -n "$system" ] && inside systemctl is-system-running --wait >/dev/null 2>&1 && break
	sleep 0.1
done
inside systemctl --version | head -1

setting() { inside sed -n "s/.*\"$1\": \"\(.*\)\".*/\1/p" /var/lib/hangar/credentials.json; }
client() { # in the machine's network, but from here
	nsenter --target "$system" --net -- env -i PATH="$PATH" HOME="$work" AWS_EC2_METADATA_DISABLED=true \
		RCLONE_CONFIG_HANGAR_TYPE=s3 RCLONE_CONFIG_HANGAR_PROVIDER=Other RCLONE_CONFIG_HANGAR_REGION=hangar RCLONE_CONFIG_HANGAR_ENDPOINT=http://127.0.0.1:3900 \
		RCLONE_CONFIG_HANGAR_ACCESS_KEY_ID="$(setting accessKey)" RCLONE_CONFIG_HANGAR_SECRET_ACCESS_KEY="$(setting secretKey)" \
		rclone --quiet --config '' --retries 1 "$@" || die "rclone $*"
}
healthy() {
	for _ in $(seq 300); do
		inside hangar --data /var/lib/hangar health >/dev/null 2>&1 && return
		sleep 0.1
	done
	die "hangar does not become healthy"
}
install() { inside dpkg --install "$@" >"$work/said" 2>&1 || { cat "$work/said"; die "dpkg --install $*"; }; }
listens() { inside ss --listening --tcp --numeric --no-header | awk '{print $4}' | sort | paste -sd ' '; }

mkdir "$work/files"
head -c 300 /dev/urandom >"$work/files/small"
head -c 20000000 /dev/urandom >"$work/files/large"

say 'Installed'
install /root/hangar.deb
cat "$work/said"
inside systemd-analyze verify --man=no hangar.service || die 'the unit is wrong'
inside systemctl show -p OOMPolicy hangar.service | grep -q '=continue' || die 'an OOM kill of a disk process would stop the server'
inside systemd-analyze security --no-pager --threshold=20 hangar.service | tail -1
inside bash -c 'man=/usr/share/man/man1/hangar.1.gz; [ -s "$man" ] || [ -s "${man%.gz}" ]' || die 'no manual page'

say 'Started and used'
inside systemctl enable --quiet --now hangar
healthy
inside journalctl --no-pager -o cat -u hangar | grep 'To allow them' || die 'it does not say how to open it'
[ "$(listens)" = '127.0.0.1:3900 127.0.0.1:3902 127.0.0.1:3903 127.0.0.1:3904' ] || die "it listens on $(listens)"
[ "$(inside stat -c %U "/proc/$(inside systemctl show --value -p MainPID hangar)")" = hangar ] || die 'it does not run as its own user'
client copy "$work/files" hangar:first-bucket/files
client check --download "$work/files" hangar:first-bucket/files

say 'Upgraded while it runs'
pid=$(inside systemctl show --value -p MainPID hangar)
install /root/hangar.deb
healthy
[ "$(inside systemctl show --value -p MainPID hangar)" != "$pid" ] || die 'the old program still runs'
client check --download "$work/files" hangar:first-bucket/files

say 'Removed, purged, installed again'
inside dpkg --remove hangar
! inside systemctl is-active --quiet hangar || die 'it still runs'
inside dpkg --purge hangar
install /root/hangar.deb
inside systemctl enable --quiet --now hangar
healthy
client check --download "$work/files" hangar:first-bucket/files

say 'Over the data of release 0.1, which root ran by hand'
inside systemctl stop hangar
inside mv /var/lib/hangar /var/lib/hangar.new
inside mkdir /var/lib/hangar
inside tar -xzf /root/first.tar.gz --no-same-owner -C /var/lib/hangar
! inside systemctl start hangar || die 'it starts although no addresses are chosen'
inside journalctl --no-pager -o cat -u hangar | grep 'choose the addresses' || die 'it does not ask for the addresses'
inside systemctl stop hangar
inside cp /etc/hangar/hangar.env /root/hangar.env
inside bash -c 'printf "HANGAR_%s\n" S3_ADDR=:3900 K2V_ADDR=:3904 ADMIN_ADDR=:3903 >>/etc/hangar/hangar.env'
inside systemctl start hangar
healthy
[ "$(client cat hangar:test-bucket/overwritten)" = new ] || die 'an object of the release is missing'
client copy "$work/files" hangar:test-bucket/more
[ "$(listens)" = '*:3900 *:3902 *:3903 *:3904' ] || die "it listens on $(listens), not as before"
inside cp /root/hangar.env /etc/hangar/hangar.env

say 'Joined to another machine by one line'
inside systemctl disable --quiet --now hangar
inside mv /var/lib/hangar /var/lib/hangar.old
other() { inside hangar --data /root/other "$@"; }
inside systemd-run --quiet --unit=other -E HANGAR_S3_ADDR=127.0.0.1:4900 -E HANGAR_ADMIN_ADDR=127.0.0.1:4903 -E HANGAR_K2V_ADDR= \
	-E HANGAR_WEB_ADDR= -E HANGAR_CLUSTER_ADDR=127.0.0.1:4901 hangar server --data /root/other
for _ in $(seq 300); do
	line=$(other invite 2>/dev/null) && break
	sleep 0.1
done
# shellcheck disable=SC2086 # the line is typed as it was printed
inside $line --package --zone attic || die 'it does not join'
healthy
inside systemctl is-enabled --quiet hangar || die 'it would not start with the machine'
[ "$(inside stat -c %U /var/lib/hangar/machine.json)" = hangar ] || die 'its key does not belong to its own user'
inside hangar --data /var/lib/hangar layout config --copies 2 >/dev/null
inside hangar --data /var/lib/hangar layout apply --yes --wait >"$work/said" 2>&1 || { cat "$work/said"; die 'its part is not applied'; }
client copy "$work/files" hangar:joined-bucket/files
inside systemctl restart hangar
healthy
client check --download "$work/files" hangar:joined-bucket/files
other layout config --copies 1 >/dev/null
other machine remove attic --yes >"$work/said" 2>&1 || { cat "$work/said"; die 'it is not taken out'; }
for _ in $(seq 300); do
	inside systemctl is-failed --quiet hangar && break
	sleep 0.1
done
inside systemctl is-failed --quiet hangar || die 'a machine that was taken out is started again and again'
inside systemctl stop other

say 'Several disks, each with its own process'
inside systemctl stop hangar
inside systemctl reset-failed hangar
inside rm -r /var/lib/hangar /var/lib/hangar-state
for disk in a b c; do
	inside mount --mkdir -t tmpfs -o size=4g tmpfs "/mnt/$disk"
	inside chown hangar: "/mnt/$disk"
done
inside bash -c 'echo HANGAR_DISKS=/mnt/a,/mnt/b,/mnt/c >>/etc/hangar/hangar.env'
processes() { inside find /proc -maxdepth 1 -name '[0-9]*' -user hangar | wc -l; }
inside systemctl start hangar || die 'it does not start on three disks'
healthy
[ "$(processes)" -eq 4 ] || die "$(processes) processes run, want the server and one for each of three disks"
client copy "$work/files" hangar:disks-bucket/files
inside systemctl stop hangar
[ "$(processes)" -eq 0 ] || die "$(processes) processes are left after the stop"
inside umount /mnt/a
inside systemctl start hangar || die 'it does not start without a disk'
client check --download "$work/files" hangar:disks-bucket/files

say 'The services of a cluster'
inside systemctl stop hangar
install /root/services.deb
for service in nats meta blocks admin gateway; do
	inside systemd-analyze verify --man=no "hangar-$service.service" || die "the unit of $service is wrong"
done
inside bash -c 'cat >/etc/hangar/admin.env <<<HANGAR_ADMIN_TOKEN=0123456789abcdef
	echo HANGAR_REPLICATION_FACTOR=1 >>/etc/hangar/admin.env
	n=3910; for s in nats admin meta blocks gateway; do echo HANGAR_OPS_ADDR=127.0.0.1:$((n++)) >>/etc/hangar/$s.env; done'
inside systemctl start hangar-nats hangar-admin hangar-meta hangar-blocks
for _ in $(seq 300); do
	inside env HANGAR_ADMIN_ENDPOINT=http://127.0.0.1:3903 HANGAR_ADMIN_TOKEN=0123456789abcdef hangar status >"$work/status" 2>&1 || true
	[ "$(grep -cE 'meta|blocks' "$work/status")" -ge 2 ] && break
	sleep 0.1
done
[ "$(grep -cE 'meta|blocks' "$work/status")" -ge 2 ] || { cat "$work/status"; die 'the nodes do not report'; }
inside dpkg --purge hangar-services hangar
inside test -e /var/lib/hangar-cluster/meta || die 'the data of the cluster is gone'

say 'All of it works'
