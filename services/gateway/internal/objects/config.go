package objects

import (
	"cmp"
	"context"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/quota"
	"hangar.example/hangar.git/services/gateway/internal/spool"
	"hangar.example/hangar.git/services/internal/seal"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/runtime/work"
)

// Watchers delivers live change events to connected clients.
type Watchers interface {
	// Watched reports whether any client is watching a bucket. It must not block.
	Watched(object.BucketID) bool
	// Publish sends changes to the watching clients. It must not block, and may drop changes.
	Publish(context.Context, object.BucketID, []outbox.Entry)
}

// Remotes are the replication targets of buckets.
type Remotes interface {
	// Of returns the ids of the targets whose rules may match an object. It must not block.
	Of(b object.BucketID, key string) []string
	// Wake signals that a bucket has changes to replicate. It must not block.
	Wake(object.BucketID)
}

// Buckets gives the current settings of buckets. Its methods are called for each write, and must
// not block.
type Buckets interface {
	// MayWrite returns an error if a bucket takes no writes. It is called right before an object or
	// upload becomes visible.
	MayWrite(object.BucketID) error
	Versioning(object.BucketID) Versioning
	// Retention returns the default retention of a version that is created at the given time.
	Retention(b object.BucketID, made time.Time) (record.Retention, error)
	Notifications(object.BucketID) setting.Notifications
	Limits(object.BucketID) quota.Limits
}

// Cluster describes the storage nodes. Its methods must not block.
type Cluster interface {
	// Witnessed reports whether the layout has a witness, which lowers Config.InlineBytes.
	Witnessed() bool
	// KeepManifests reports whether the removal of manifest rows must pause.
	KeepManifests() bool
	// LossSuspected reports whether rows may have been lost with their replicas.
	LossSuspected() bool
	// Level is the cluster's feature level.
	Level() feature.Level
	// BlockPrefixes reports whether new rows get record.ObjectHead.Prefixes.
	BlockPrefixes() bool
	// SentChecksums reports whether all processes can read record.PartHead.SentChecksum.
	SentChecksums() bool
	// While returns a context for work that ends with a write of a row. It ends once the row is known
	// to be unwritable, with the reason as its cause. done must follow.
	While(context.Context, metaapi.RowKey) (_ context.Context, done func())
}

// Clock dates versions, and decides when they may be deleted.
type Clock interface {
	Now() time.Time
	// Confirm is as in versions.Store.
	Confirm(context.Context) (time.Time, error)
	// Confirmed is the time by which the rows of abandoned writes age.
	Confirmed() time.Time
}

// Events is the sender of event notifications.
type Events interface {
	// Wake signals that a bucket has new events. It must not block.
	Wake(object.BucketID)
}

// Config holds the dependencies of a Service, and tunes it. The interfaces are mandatory. Other zero
// fields take the defaults.
type Config struct {
	Buckets  Buckets
	Cluster  Cluster
	Clock    Clock
	Events   Events
	Remotes  Remotes
	Watchers Watchers

	// InlineBytes is the largest object kept in its row; 32 KiB.
	InlineBytes int64
	// BlockBytes is the size of the blocks larger objects are cut into; 1 MiB.
	BlockBytes int64
	// PageBlocks is how many blocks are listed in one row; 1,024.
	PageBlocks int
	// WriteWindow and ReadWindow are how many blocks of one request are on
	// their way at once; 8 and 4.
	WriteWindow, ReadWindow int
	// WriteMemory and ReadMemory bound the block memory of all requests
	// together, in bytes; 64 MiB each. Requests wait for a first block, and do
	// without read-ahead, when it is used up.
	WriteMemory, ReadMemory int64
	// Spool takes the blocks of slow clients when that memory is scarce; nil means that they keep it.
	Spool *spool.Dir
	// MinPartBytes is the least size of a part that is not the last; 5 MiB.
	MinPartBytes int64
	// ClaimAfter is when a stream claims its blocks, and how often it renews
	// the claim; 1 minute. A stream that lets five times as long pass without
	// ending a block fails: that must not exceed blockapi.MaxUnclaimed.
	ClaimAfter time.Duration
	// Grace is how long the manifest rows of a stream that has ended are left
	// alone; 15 minutes.
	Grace time.Duration
	// SweepAge is how old manifest rows must be for a sweep to look at them; 48
	// hours. Their writers may still be at work and unclaimed, and have other
	// clocks: by this much, less the stall limit, those may disagree.
	SweepAge time.Duration
	// Seals are the keys that encrypt new objects and decrypt stored ones; nil for none.
	Seals *seal.Ring
	// Jobs registers the periodic jobs. It may be nil.
	Jobs *work.Set
}

func (c Config) withDefaults() Config {
	c.InlineBytes = cmp.Or(c.InlineBytes, 32<<10)
	c.BlockBytes = cmp.Or(c.BlockBytes, 1<<20)
	c.PageBlocks = cmp.Or(c.PageBlocks, 1024)
	c.WriteWindow = cmp.Or(c.WriteWindow, 8)
	c.ReadWindow = cmp.Or(c.ReadWindow, 4)
	c.WriteMemory = cmp.Or(c.WriteMemory, 64<<20)
	c.ReadMemory = cmp.Or(c.ReadMemory, 64<<20)
	c.MinPartBytes = cmp.Or(c.MinPartBytes, MinPartBytes)
	c.ClaimAfter = cmp.Or(c.ClaimAfter, time.Minute)
	c.Grace = cmp.Or(c.Grace, 15*time.Minute)
	c.SweepAge = cmp.Or(c.SweepAge, 48*time.Hour)
	return c
}

// Versioning is a bucket's versioning state. The state determines whether replaced and deleted
// objects are kept.
type Versioning uint8

// The versioning states. See docs/adr/0029.
const (
	// Unversioned discards replaced objects. In an unversioned bucket, unconditional writes do not
	// read the row that they replace.
	Unversioned Versioning = iota
	// Guarded discards replaced objects as Unversioned does, but every write reads the object's row
	// first. A bucket passes through Guarded while versioning is being enabled.
	Guarded
	// Enabled keeps all versions.
	Enabled
	// Suspended keeps the versions that have an id, and replaces the null version.
	Suspended
)

// Visible reports whether clients see version ids in this state.
func (v Versioning) Visible() bool { return v == Enabled || v == Suspended }
