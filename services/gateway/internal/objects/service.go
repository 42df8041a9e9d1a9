package objects

import (
	"cmp"
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"hangar.example/hangar.git/services/gateway/internal/blockstream"
	"hangar.example/hangar.git/services/gateway/internal/quota"
	"hangar.example/hangar.git/services/gateway/internal/seal"
	"hangar.example/hangar.git/services/gateway/internal/spool"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
	"hangar.example/hangar.git/shared/runtime/turnstile"
)

// Limits of S3 (https://docs.aws.amazon.com/AmazonS3/latest/userguide/qfacts.html).
const (
	// MaxObjectBytes is the most an object may have.
	MaxObjectBytes = record.MaxObjectBytes
	// MaxPartBytes is the most a part, and a copy in one request, may have.
	MaxPartBytes = 5 << 30
	// MinPartBytes is the least that all parts but the last must have.
	MinPartBytes = 5 << 20
	// MaxParts is the most parts of an upload.
	MaxParts = record.MaxPart
)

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

// Service implements Store over rows and blocks. Besides the requests' own
// goroutines, which end before the request (or its reader) does, it has those
// of Run.
type Service struct {
	cfg      Config
	rows     metaapi.Rows
	blocks   blockapi.Store
	verifier *versions.Verifier
	uploads  versions.Uploads
	versions versions.Store
	log      *slog.Logger
	streams  *blockstream.Pipeline
	hints    chan hint
	writes   *turnstile.Turnstile // those that make content visible
	ledger   *quota.Ledger
	meter    outbox.Meter
	begun    *lru.Cache[metaapi.RowKey, begun] // uploads, by their rows
	// lastStart is when an upload was last begun here, in Unix milliseconds.
	lastStart atomic.Int64
}

var _ Store = (*Service)(nil)

// New returns a Service; cfg must be valid. It works without Run, except for hints about what is
// no longer needed: those wait in a bounded queue.
func New(rows metaapi.Rows, blocks blockapi.Store, log *slog.Logger, cfg Config) *Service {
	cfg = cfg.withDefaults()
	begun, _ := lru.New[metaapi.RowKey, begun](mostBegun) // which only fails for a size of nothing
	s := &Service{
		begun:    begun,
		cfg:      cfg,
		rows:     rows,
		blocks:   blocks,
		verifier: versions.NewVerifier(rows, cfg.Confirmed),
		uploads:  versions.Uploads{Rows: rows, Now: cfg.Now},
		versions: versions.Store{Rows: rows, Now: cfg.Now, Confirm: cfg.Confirm, Identities: cfg.Identities, Gaps: cfg.Gaps, Pages: versions.NewPageCache()},
		log:      log,
		writes:   turnstile.New(),
		hints:    make(chan hint, maxHints),
		meter:    outbox.Meter{Rows: rows, Common: cfg.CommonNotes},
	}
	s.streams = blockstream.New(rows, blocks, log, blockstream.Config{
		BlockBytes: cfg.BlockBytes, PageBlocks: cfg.PageBlocks, WriteWindow: cfg.WriteWindow, ReadWindow: cfg.ReadWindow,
		WriteMemory: cfg.WriteMemory, ReadMemory: cfg.ReadMemory, Spool: cfg.Spool, ClaimAfter: cfg.ClaimAfter, While: cfg.While, Now: cfg.Now,
	})
	s.ledger = quota.NewLedger(s.Used, cfg.Now)
	return s
}

func (s *Service) now() time.Time { return s.cfg.Now().Truncate(time.Millisecond).UTC() }

func noSuchKey(key string) error {
	return fault.Wrap(fault.NotFound, &Refusal{Err: ErrNoSuchKey, Key: key}, "%q", key)
}

func noSuchUpload(upload object.VersionID) error {
	id := upload.String()
	return fault.Wrap(fault.NotFound, &Refusal{Err: ErrNoSuchUpload, Upload: id}, "upload %s", id)
}

// unfulfilled says which condition does not hold.
func unfulfilled(condition Condition) error {
	return fault.Wrap(fault.Precondition, &Refusal{Err: ErrCondition, Condition: condition}, "of the object")
}

// tooLarge refuses what has more bytes than S3 allows.
func tooLarge(size, most int64) error {
	return fault.Wrap(fault.Invalid, &Refusal{Err: ErrEntityTooLarge, Size: size, Limit: most}, "%d bytes; at most %d", size, most)
}

func invalid(msg string, args ...any) error { return fault.New(fault.Invalid, msg, args...) }

func checkKey(key string) error {
	if !object.ValidKey(key) {
		return invalid("object keys are 1 to %d bytes of UTF-8", object.MaxKeyBytes)
	}
	return nil
}

// checkNew refuses a key or metadata that could be written but not read.
func checkNew(key string, m Metadata) error {
	if err := checkKey(key); err != nil {
		return err
	}
	return record.Metadata(m).Check()
}

// cleanupTime bounds work that goes on when a request has already failed, its
// client has gone, or its answer is settled. It is the cluster's own work: who
// asked may have lost the right to meanwhile.
const cleanupTime = 20 * time.Second

func cleanupContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(metaapi.WithAdmission(context.WithoutCancel(ctx), nil), cleanupTime)
}

// admit asks, right before rows are written that make content visible, whether
// the bucket still takes any; leave must follow the write. A bucket is shut
// without losing a write: see Quiesce.
func (s *Service) admit(b object.BucketID) (leave func(), err error) {
	inside := s.writes.Enter()
	if s.cfg.MayWrite != nil {
		if err := s.cfg.MayWrite(b); err != nil {
			inside.Leave()
			return nil, err
		}
	}
	return inside.Leave, nil
}

// Quiesce returns once every write has ended that was admitted before: what
// MayWrite says from now on holds for all writes still to come.
func (s *Service) Quiesce(ctx context.Context) error { return s.writes.Quiesce(ctx) }
