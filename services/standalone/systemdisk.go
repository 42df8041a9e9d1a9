package standalone

import (
	"fmt"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/runtime/process"
)

const maxControlReserve = 256 << 20

// controlReserve is the free space that the control state should have on the data directory's disk.
func controlReserve(d nodeapi.Disk) int64 { return min(d.TotalBytes/2, maxControlReserve) }

// limitSpool keeps the spool out of that space, unless it is known to be on another file system.
func (c *Config) limitSpool() error {
	system, err := process.Disk(c.Dir)
	if err != nil {
		return fmt.Errorf("data directory: %w", err)
	}

	if spool, err := process.Disk(c.Gateway.SpoolDir); err != nil || spool.FileSystem == system.FileSystem {
		c.Gateway.SpoolKeepFree = controlReserve(system)
	}
	return nil
}

// systemDiskWarnings reports a nearly full data directory, which no storage node watches if the server
// has several disks. The spool alone cannot cause the warning.
func (c *Config) systemDiskWarnings() []string {
	switch d, err := process.Disk(c.Dir); {
	case err != nil:
		return []string{fmt.Sprintf("the free space of the data directory %s is unknown: %v", c.Dir, err)}
	case d.FreeBytes < controlReserve(d)/2:
		return []string{fmt.Sprintf("the disk of the data directory %s has %d MiB free: when it is full, buckets, keys and disks cannot be changed", c.Dir, d.FreeBytes>>20)}
	}
	return nil
}
