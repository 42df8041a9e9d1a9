package blocks

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"hangar.example/hangar.git/services/blocks/internal/diskspace"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/runtime/work"
)

// Config is what an operator may set; see package config.
type Config struct {
	// Dir is the data directory. Whoever makes the Config sets it.
	Dir string
	// Disks is the number of disks of a server with --disks, and 0 otherwise. Their nodes share the
	// cache size.
	Disks int

	DataDirs string `env:"HANGAR_BLOCKS_DATA_DIRS" desc:"Directories for blocks, one per disk, with optional capacities: /mnt/a=2TB,/mnt/b,/mnt/old=ro (drain it), /mnt/dead=lost (its disk has failed); main=500GB is the node's own directory, which holds the index and stores blocks only if it is listed. Empty: only the node's own directory"`

	SegmentMiB  int64         `env:"HANGAR_BLOCKS_SEGMENT_MIB" envDefault:"1024" desc:"Size of the files that blocks are appended to"`
	ReserveMiB  int64         `env:"HANGAR_BLOCKS_RESERVE_MIB" envDefault:"1024" desc:"Free disk space below which writes are refused. Half of it may be used to free space"`
	MemTableMiB int64         `env:"HANGAR_BLOCKS_MEMTABLE_MIB" envDefault:"8" desc:"Size of a memtable of the block index. Up to six times as much memory is used"`
	CacheMiB    int64         `env:"HANGAR_BLOCKS_CACHE_MIB" envDefault:"8" desc:"Size of the block index cache, in addition to the page cache"`
	GCGrace     time.Duration `env:"HANGAR_BLOCKS_GC_GRACE" envDefault:"0s" desc:"How long blocks are kept after their object was deleted or replaced; at least 6m. 0s: half a minute, so that running downloads can finish, and up to 10m if the blocks may still be in use"`
	GCUnsafe    bool          `env:"HANGAR_BLOCKS_GC_UNSAFE" desc:"For tests only: allow a shorter HANGAR_BLOCKS_GC_GRACE, with which running writes lose their data"`
	GCSweep     time.Duration `env:"HANGAR_BLOCKS_GC_SWEEP" envDefault:"24h" desc:"How often a node checks for all blocks that their object still exists"`
	DeadShare   float64       `env:"HANGAR_BLOCKS_COMPACT_SHARE" envDefault:"0.5" desc:"A segment file is compacted when this fraction of it belongs to deleted objects"`

	SlowDisk string `env:"HANGAR_BLOCKS_SLOW_DISK" envDefault:"auto" desc:"Whether uploads save cache flushes, at the cost of writing small blocks twice. auto: while syncs take 4 ms or more, as on hard disks; on: always; off: never, which spares SD cards"`

	RepairInterval    time.Duration `env:"HANGAR_BLOCKS_REPAIR_INTERVAL" envDefault:"10m" desc:"How often a node compares its blocks with the other replicas and fetches the missing ones. It also does so when it starts, after a layout change, and after it has missed writes"`
	RepairConcurrency int           `env:"HANGAR_BLOCKS_REPAIR_CONCURRENCY" envDefault:"4" desc:"How many blocks are fetched at once to repair or fill this node"`

	Window work.Window `env:"HANGAR_MAINTENANCE_WINDOW" envDefault:"03:00" desc:"Local time of day at which daily and less frequent maintenance starts, such as scrubs, so that idle disks can spin down for the rest of the day. off: at any time"`
}

// indexReserve is the part of the reserve that the index leaves: less than
// compaction does, so that it can always record what was moved, and less than the
// metadata does, so that what was deleted there can be dropped here.
func (c *Config) indexReserve() int64 { return min(c.ReserveMiB/4, 6*c.MemTableMiB) << 20 }

// defaultGrace is how long blocks are kept where it is not known who may need them.
const defaultGrace = 10 * time.Minute

// slowSync maps Config.SlowDisk to segment.Options.SlowSync. 4 ms is half a rotation at 7,200 rpm.
var slowSync = map[string]time.Duration{"auto": 4 * time.Millisecond, "on": -1, "off": 0, "": 0}

// maxConcurrency bounds how many blocks are fetched at once.
const maxConcurrency = 64

// Validate implements config.Validator.
func (c *Config) Validate() error {
	if _, err := volume.Parse(c.DataDirs); err != nil {
		return fmt.Errorf("HANGAR_BLOCKS_DATA_DIRS: %w", err)
	}
	if _, known := slowSync[c.SlowDisk]; !known {
		return errors.New("HANGAR_BLOCKS_SLOW_DISK must be auto, on or off")
	}
	switch {
	case c.SegmentMiB < 16 || c.SegmentMiB > 64<<10:
		return errors.New("HANGAR_BLOCKS_SEGMENT_MIB must be between 16 and 65536")
	case c.ReserveMiB < 64:
		return errors.New("HANGAR_BLOCKS_RESERVE_MIB must be at least 64")
	case c.MemTableMiB < 8 || c.MemTableMiB > 256: // index.MaxChangeBytes must fit a batch
		return errors.New("HANGAR_BLOCKS_MEMTABLE_MIB must be between 8 and 256")
	case c.CacheMiB < 8:
		return errors.New("HANGAR_BLOCKS_CACHE_MIB must be at least 8")
	case c.GCGrace != 0 && (c.GCGrace < blockapi.MinGrace && !c.GCUnsafe || c.GCGrace < time.Second):
		return fmt.Errorf("HANGAR_BLOCKS_GC_GRACE must be at least %s: writes take up to %s before anything refers to their blocks",
			blockapi.MinGrace, blockapi.MaxUnclaimed)
	case c.GCSweep < cmp.Or(c.GCGrace, defaultGrace):
		return errors.New("HANGAR_BLOCKS_GC_SWEEP must not be less than HANGAR_BLOCKS_GC_GRACE")
	case c.RepairInterval < time.Second:
		return errors.New("HANGAR_BLOCKS_REPAIR_INTERVAL must be at least 1s")
	case c.RepairConcurrency < 1 || c.RepairConcurrency > maxConcurrency:
		return errors.New("HANGAR_BLOCKS_REPAIR_CONCURRENCY must be between 1 and 64")
	case c.DeadShare < 0.05 || c.DeadShare > 0.95:
		return errors.New("HANGAR_BLOCKS_COMPACT_SHARE must be between 0.05 and 0.95")
	}
	return nil
}

// Capacity returns the total size of the directories that take the node's blocks, or the given
// size if DataDirs lists none. A directory that cannot be measured does not count: the node reports
// it when it starts.
func (c *Config) Capacity(otherwise int64) int64 {
	dirs, _ := volume.Parse(c.DataDirs) // Validate reports the error
	return cmp.Or(diskspace.Capacity(c.Dir, dirs), otherwise)
}
