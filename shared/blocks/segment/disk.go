package segment

import (
	"os"

	"hangar.example/hangar.git/internal/host"
)

// On returns the options of a log on the given disk. A nil disk is the operating system's.
func (o Options) On(disk host.Disk) Options {
	if disk == nil {
		return o
	}

	o.SyncDir = disk.Sync
	o.FreeBytes = host.FreeBytes(disk)
	o.OpenFile = func(path string, create bool) (File, error) {
		if create {
			return disk.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL)
		}
		return disk.OpenFile(path, os.O_RDWR)
	}
	return o
}
