package blockdev

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func TestMountsResolveToWholeDisks(t *testing.T) {
	sys := t.TempDir()
	create := func(name string) string {
		path := filepath.Join(sys, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		return path
	}
	for name, content := range map[string]string{
		"sda/sda1/partition": "1", "sda/sda2/partition": "2", "sdb/size": "8", "sdc/size": "8", "dm-0/dm/name": "vg-data",
		"nvme0n1/size": "8", "nvme0n2/nvme0n2p1/partition": "1", "nvme10n1/size": "8",
	} {
		require.NoError(t, os.WriteFile(create("block/"+name), []byte(content+"\n"), 0o644))
	}
	for link, device := range map[string]string{
		"dev/block/8:1": "sda/sda1", "dev/block/253:0": "dm-0",
		"dev/block/259:0": "nvme0n1", "dev/block/259:2": "nvme0n2/nvme0n2p1", "dev/block/259:3": "nvme10n1",
		"block/dm-0/slaves/md0": "md0", "block/md0/slaves/sda2": "sda/sda2", "block/md0/slaves/sdb": "sdb",
		"fs/btrfs/uuid/devices/dm-0": "dm-0", "fs/btrfs/uuid/devices/sdc": "sdc",
	} {
		require.NoError(t, os.Symlink(filepath.Join(sys, "block", device), create(link)))
	}

	for _, c := range []struct{ mount, pool, devices string }{
		{"8:1 /volumes/a /data rw shared:1 - ext4 /dev/sda1 rw", "", "sda"},
		{"253:0 / /mnt rw - xfs /dev/mapper/vg-data rw", "", "sda sdb"},
		{"0:40 /a /mnt rw - btrfs /dev/mapper/vg-data rw", "btrfs-0:40", "sda sdb sdc"},
		{"0:40 /b /mnt rw - btrfs /dev/sdc rw", "btrfs-0:40", "sda sdb sdc"},
		{"259:0 / /mnt rw - ext4 /dev/nvme0n1 rw", "", "nvme0"},
		{"259:2 / /mnt rw - ext4 /dev/nvme0n2p1 rw", "", "nvme0"},
		{"259:3 / /mnt rw - ext4 /dev/nvme10n1 rw", "", "nvme10"},
		{"0:41 / /mnt rw - zfs tank/photos rw", "zfs-tank", ""},
		{"0:42 / /mnt rw - nfs4 nas:/export rw", "", ""},
	} {
		got := resolveMount(sys, "30 1 "+c.mount)
		if got.Pool != c.pool || strings.Join(got.Devices, " ") != c.devices {
			t.Errorf("%s: got %+v, want pool %q and devices %q", c.mount, got, c.pool, c.devices)
		}
	}
}
