// Package diskspace sums the size and the free space of a block node's data directories.
package diskspace

import (
	"cmp"
	"strings"

	"hangar.example/hangar.git/internal/host"
	"hangar.example/hangar.git/services/blocks/internal/store/bookkeeping"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/runtime/process"
)

// Capacity returns the total size of the writable directories among dirs. main is the node's own
// directory. A directory that cannot be measured does not count.
func Capacity(main string, dirs []volume.Spec) (total int64) {
	counted := map[string]int64{} // by file system
	for _, d := range dirs {
		if d.Path == volume.Main {
			d.Path = main
		}
		if disk, err := process.Disk(d.Path); err == nil && d.Use == volume.Write {
			on := cmp.Or(disk.FileSystem, d.Path)
			size := max(0, min(cmp.Or(d.CapacityBytes, disk.TotalBytes), disk.TotalBytes-counted[on]))
			counted[on], total = counted[on]+size, total+size
		}
	}
	return total
}

// Report returns the space of all writable directories in list, and the state of each directory.
func Report(h host.Host, list []bookkeeping.Directory, reserveBytes int64) (all nodeapi.Disk, dirs []nodeapi.Directory) {
	disks := make(map[string]*nodeapi.Disk)
	for _, d := range list {
		on := measure(h, d.Path)
		d.FreeBytes, d.SizeBytes = on.FreeBytes, on.TotalBytes
		dirs = append(dirs, nodeapi.Directory{
			Number: int(d.Slot), Path: d.Path, State: string(d.State), Why: d.Why,
			CapacityBytes: d.CapacityBytes, UsedBytes: d.UsedBytes, LiveBytes: d.LiveBytes, LiveBlocks: d.LiveBlocks,
			FreeBytes: d.FreeBytes, TotalBytes: d.SizeBytes,
		})
		if d.Use != volume.Write {
			continue
		}
		free, size := d.FreeBytes, d.SizeBytes
		if d.CapacityBytes > 0 {
			free, size = max(min(free, d.CapacityBytes-d.UsedBytes), 0), min(size, d.CapacityBytes)
		}
		// Directories on one file system have no more room together than it has.
		sum := disks[on.FileSystem]
		if sum == nil {
			sum = &nodeapi.Disk{FileSystem: on.FileSystem}
			disks[on.FileSystem] = sum
			all.Devices = strings.TrimSpace(all.Devices + " " + on.Devices)
		}
		sum.FreeBytes, sum.TotalBytes = min(sum.FreeBytes+free, d.FreeBytes), min(sum.TotalBytes+size, d.SizeBytes)
		sum.ReserveBytes = sum.FreeBytes - min(sum.FreeBytes, max(d.FreeBytes-reserveBytes, 0))
	}
	for _, d := range disks {
		all.ReserveBytes += d.ReserveBytes
		all.FreeBytes, all.TotalBytes = all.FreeBytes+d.FreeBytes, all.TotalBytes+d.TotalBytes
		if len(disks) == 1 {
			all.FileSystem = d.FileSystem
		}
	}
	return all, dirs
}

// measure describes the file system of a directory. Sizes that cannot be determined are zero.
func measure(h host.Host, dir string) nodeapi.Disk {
	if h.Disk != nil {
		free, total := h.Disk.Space()
		return nodeapi.Disk{FreeBytes: free, TotalBytes: total, FileSystem: h.Name}
	}

	on, err := process.Disk(dir)
	if err != nil || on.FileSystem == "" {
		on.FileSystem = dir
	}
	return on
}
