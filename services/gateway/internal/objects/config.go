package objects

import (
	"cmp"
	"context"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/quota"
	"hangar.example/hangar.git/services/gateway/internal/seal"
	"hangar.example/hangar.git/services/gateway/internal/spool"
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

// Config tunes a Service. Zero fields take the defaults.
type Config struct {
	// InlineBytes is the largest object kept in its row; 32 KiB.
	InlineBytes int64
	// Witnessed says whether the layout has a witness, which lowers InlineBytes; nil means never.
	Witnessed func() bool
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
	// KeepManifests pauses the removal of manifest rows while it returns true. It may be nil.
	KeepManifests func() bool
	// While returns a context for work that ends with a write of a row: it ends once it is
	// known that the row cannot be written, with why as its cause. done must follow. Nil
	// knows nothing of the kind.
	While func(context.Context, metaapi.RowKey) (_ context.Context, done func())
	// MayWrite says whether a bucket takes writes; nil means always. It is
	// asked right before an object or upload becomes visible.
	MayWrite func(object.BucketID) error
	// Versioning says what becomes of objects of a bucket that are replaced or deleted;
	// nil means that all buckets are Unversioned. It is looked up for each write, so it
	// must not wait for anything.
	Versioning func(object.BucketID) Versioning
	// Attributes says whether objects may have tags and locks yet; nil means always.
	Attributes func() error
	// Lifts says whether it may be remembered yet that a legal hold was lifted; nil means
	// always.
	Lifts func() bool
	// Replicas says whether versions may be replicas yet, and have stamps; nil means always.
	Replicas func() error
	// Identities and Gaps are as in versions.Store.
	Identities, Gaps func() bool
	// LossSuspected reports whether rows may have been lost with their replicas; nil means never.
	LossSuspected func() bool
	// Erasures reports whether objects that lose all their versions are recorded; nil means never.
	// ExactErasures reports whether each of them gets a record of its own.
	Erasures, ExactErasures func() bool
	// BlockPrefixes reports whether new rows get record.ObjectHead.Prefixes; nil means never.
	BlockPrefixes func() bool
	// Encryption says whether content may be encrypted with keys of clients yet; nil means
	// always.
	Encryption func() error
	// Seals are the keys by which new objects are sealed, and sealed ones opened; nil for
	// none. Sealing says whether new objects may be sealed yet; nil means always.
	Seals   *seal.Ring
	Sealing func() bool
	// Retention is that of a new version of a bucket, made at a time; nil means none.
	Retention func(b object.BucketID, made time.Time) (record.Retention, error)
	// Notifications say who is to hear of changes in a bucket; nil means nobody ever is. They
	// are looked up for each write, so it must not wait for anything.
	Notifications func(object.BucketID) setting.Notifications
	// CommonNotes reports whether one note may be left for several targets; nil: never.
	CommonNotes func() bool
	// Told is called when there is something new to hear of in a bucket; nil: nobody hurries.
	// It must not wait for anything.
	Told func(object.BucketID)
	// Remotes are the stores to which buckets are replicated; nil means there are none.
	Remotes Remotes
	// Watchers hear of changes as they happen; nil: nobody watches.
	Watchers Watchers
	// Limits are those of a bucket's quota; nil means that there are none. They
	// are looked up for each write, so it must not wait for anything.
	Limits func(object.BucketID) quota.Limits
	// Now is the wall clock; time.Now.
	Now func() time.Time
	// Confirm is as in versions.Store.
	Confirm func(context.Context) (time.Time, error)
	// Confirmed is the time by which the rows of abandoned writes age; Now.
	Confirmed func() time.Time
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
	if c.Now == nil {
		c.Now = time.Now
	}

	if c.Confirmed == nil {
		c.Confirmed = c.Now
	}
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
