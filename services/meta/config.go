package meta

import (
	"errors"
	"time"

	"hangar.example/hangar.git/shared/runtime/work"
)

// Config is what an operator may set; see package config.
type Config struct {
	// Dir is the data directory. Whoever makes the Config sets it.
	Dir string
	// Disks is the number of disks of a server with --disks, and 0 otherwise. Their nodes share the
	// cache size.
	Disks int

	Sync        bool          `env:"HANGAR_META_SYNC" envDefault:"true" desc:"Sync every write of metadata to the disk before it is acknowledged. false is faster, but loses the last writes if the power fails"`
	MemTableMiB int64         `env:"HANGAR_META_MEMTABLE_MIB" envDefault:"8" desc:"Size of a memtable, of which there are up to three. Larger memtables reduce write amplification"`
	CacheMiB    int64         `env:"HANGAR_META_CACHE_MIB" envDefault:"32" desc:"Size of the read cache"`
	ReserveMiB  int64         `env:"HANGAR_META_RESERVE_MIB" envDefault:"512" desc:"Free disk space below which writes are refused. Objects can be deleted until about a quarter of it is left, and half of it may be used to free space"`
	SegmentMiB  int64         `env:"HANGAR_META_SEGMENT_MIB" envDefault:"256" desc:"Size of the files that the contents of small objects and long lists of blocks are appended to"`
	DeadShare   float64       `env:"HANGAR_META_COMPACT_SHARE" envDefault:"0.5" desc:"A segment file is compacted when this fraction of it belongs to deleted objects"`
	Repair      time.Duration `env:"HANGAR_META_REPAIR_INTERVAL" envDefault:"10m" desc:"How often a node compares its metadata with the other replicas and repairs differences. It also does so when it starts, when another node returns, and after a layout change"`
	Grace       time.Duration `env:"HANGAR_META_TOMBSTONE_GRACE" envDefault:"1h" desc:"Minimum time that the tombstone of a deleted row is kept"`

	SnapshotInterval time.Duration `env:"HANGAR_META_SNAPSHOT_INTERVAL" envDefault:"0s" desc:"Interval between metadata snapshots. The newest two are kept. 0s: only on request"`
	SnapshotDir      string        `env:"HANGAR_META_SNAPSHOT_DIR" desc:"Directory for snapshots; empty: snapshots/ in the data directory, where they take little space"`

	Window work.Window `env:"HANGAR_MAINTENANCE_WINDOW" envDefault:"03:00" desc:"Local time of day at which daily and less frequent maintenance starts, such as scrubs, so that idle disks can spin down for the rest of the day. off: at any time"`
}

// rowsReserve is the part of the reserve that the rows leave: less than the
// compaction of bodies does, so that it can always record what was moved, but if
// possible what the store needs to be opened again.
func (c *Config) rowsReserve() int64 {
	return max(c.ReserveMiB/4, min(4*c.MemTableMiB, c.ReserveMiB/2)) << 20
}

// cacheDivisor gives the up to four nodes of a server's disks a third of one node's caches in total.
func (c *Config) cacheDivisor() int { return max(3*min(c.Disks, 4), 1) }

// Validate implements config.Validator.
func (c *Config) Validate() error {
	switch {
	case c.MemTableMiB < 8 || c.MemTableMiB > 256:
		return errors.New("HANGAR_META_MEMTABLE_MIB must be between 8 and 256")
	case c.CacheMiB < 8:
		return errors.New("HANGAR_META_CACHE_MIB must be at least 8")
	case c.ReserveMiB < 64:
		return errors.New("HANGAR_META_RESERVE_MIB must be at least 64")
	case c.SegmentMiB < 1 || c.SegmentMiB > 16<<10:
		return errors.New("HANGAR_META_SEGMENT_MIB must be between 1 and 16384")
	case c.DeadShare < 0.05 || c.DeadShare > 0.95:
		return errors.New("HANGAR_META_COMPACT_SHARE must be between 0.05 and 0.95")
	case c.Repair < time.Second:
		return errors.New("HANGAR_META_REPAIR_INTERVAL must be at least 1s")
	case c.SnapshotInterval < 0:
		return errors.New("HANGAR_META_SNAPSHOT_INTERVAL must not be less than 0s")
	case c.Grace < time.Second:
		return errors.New("HANGAR_META_TOMBSTONE_GRACE must be at least 1s")
	}
	return nil
}
