package blocks

import (
	"cmp"

	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/runtime/process"
)

// Capacity returns the total size of the directories that take the node's blocks, or the given
// size if DataDirs lists none. A directory that cannot be measured does not count: the node reports
// it when it starts.
func (c *Config) Capacity(otherwise int64) (total int64) {
	dirs, _ := volume.Parse(c.DataDirs) // Validate reports the error
	counted := map[string]int64{}       // by file system
	for _, d := range dirs {
		if d.Path == volume.Main {
			d.Path = c.Dir
		}
		if disk, err := process.Disk(d.Path); err == nil && d.Use == volume.Write {
			on := cmp.Or(disk.FileSystem, d.Path)
			size := max(0, min(cmp.Or(d.CapacityBytes, disk.TotalBytes), disk.TotalBytes-counted[on]))
			counted[on], total = counted[on]+size, total+size
		}
	}
	return cmp.Or(total, otherwise)
}
