// Package items is what K2V does with items: use cases on the rows of table
// metaapi.Items. An item is one row, hence linearizable; a write adds its value
// to the row's set of concurrent values and takes out what the writer had seen
// (package causal). The gateway holds nothing but who waits.
package items

import (
	"context"
	"errors"
	"slices"
	"time"
	"unicode/utf8"

	"hangar.example/hangar.git/internal/turnstile"
	"hangar.example/hangar.git/services/gateway/internal/changes"
	"hangar.example/hangar.git/services/gateway/internal/fairshare"
	"hangar.example/hangar.git/services/internal/seal"
	"hangar.example/hangar.git/shared/domain/causal"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// Limits. What passes them is refused as Invalid.
const (
	// MaxKeyBytes is the longest partition key and the longest sort key; both may
	// be that long.
	MaxKeyBytes = object.MaxKeyBytes
	// MaxValueBytes is the longest value.
	MaxValueBytes = 1 << 20
	// MaxItemValues is how many concurrent values an item may have, deletions
	// included, and MaxItemBytes what they may have together.
	MaxItemValues = record.MaxItemValues
	MaxItemBytes  = record.MaxItemBytes
	// MaxBatchWrites is how many items one batch may write, MaxBatchSearches how
	// many ranges one may read or delete.
	MaxBatchWrites   = 10_000
	MaxBatchSearches = 1000
	// MaxPageItems and MaxPageBytes bound what one answer returns: a search then
	// says that there is more.
	MaxPageItems = 10_000
	MaxPageBytes = 8 << 20
	// maxScanRows bounds the rows that all searches of a request read, whether or not their filters
	// select them. Every scanRowBytes of data count as one more row.
	maxScanRows  = 100_000
	scanRowBytes = 1 << 10
)

const (
	// memory is what one access key's requests with large bodies or answers may hold together.
	memory = 256 << 20
	// bulk of it is what large bodies may hold together, and the same large answers,
	// those that need more than bulkBytes each: clients send and take them as slowly
	// as they please.
	bulk      = memory / 4 * 3
	bulkBytes = 8 << 20
	// patience is how long a request waits for memory: less than clients wait for
	// an answer, so that they learn that nothing was done.
	patience = 20 * time.Second
	// answerCopies is how often an answer has its values: as they are, and as JSON.
	answerCopies = 3
	// freeBytes of it anyone has without asking.
	freeBytes = 64 << 10
	// sliceBytes and sliceRows bound what is asked of the metadata at once. Between
	// zones a slice takes one or two round trips, whatever its size.
	sliceBytes = 4 << 20
	sliceRows  = metaapi.MaxScanLimit
)

// node is the one that gives times to all writes: an item is one row, so no two
// writes ever get the same.
const node causal.Node = 1

// Errors, wrapped in a *fault.Error whose message may be shown to clients.
var (
	// ErrNoSuchItem: nobody ever wrote the item.
	ErrNoSuchItem = errors.New("no such item")
	// ErrItemFull: the item has as many concurrent values as it may.
	ErrItemFull = errors.New("too many concurrent values")
	// ErrTooLarge: a value, a batch or an answer passes a limit.
	ErrTooLarge = errors.New("too large")
	// ErrPartial: a batch came to an end before its end. The message says what
	// is known to be done.
	ErrPartial = errors.New("a batch was not finished")
)

// Name is where an item is.
type Name struct {
	Bucket          object.BucketID
	Partition, Sort string
}

func (n Name) row() metaapi.RowKey {
	return metaapi.RowKey{Table: metaapi.Items, Bucket: n.Bucket, Key: n.Partition, Sub: n.Sort}
}

func (n Name) check() error {
	if err := checkKey("partition key", n.Partition); err != nil {
		return err
	}
	return checkKey("sort key", n.Sort)
}

func checkKey(what, key string) error {
	switch {
	case key == "":
		return fault.New(fault.Invalid, "the %s must not be empty", what)
	case len(key) > MaxKeyBytes:
		return fault.New(fault.Invalid, "the %s has %d bytes, but the limit is %d", what, len(key), MaxKeyBytes)
	case !utf8.ValidString(key):
		return fault.New(fault.Invalid, "the %s is not UTF-8", what)
	}
	return nil
}

// Item is what is read of one: its concurrent values, each once, and what
// whoever writes next has seen.
type Item struct {
	Sort    string
	Values  []causal.Value
	Context causal.Context
}

// live reports whether the item has a value that is no deletion.
func (i *Item) live() bool {
	return slices.ContainsFunc(i.Values, func(v causal.Value) bool { return !v.Deleted })
}

func newItem(sort string, s causal.Set) Item {
	return Item{Sort: sort, Values: s.Values(), Context: s.Context()}
}

// Config is how a Service is set up.
type Config struct {
	// MayWrite says whether a bucket takes writes; nil means always. It is asked
	// right before a write, and Quiesce waits for those that it let in.
	MayWrite func(object.BucketID) error
	// Seals are the keys that seal values once the cluster has a keyring; nil for none.
	Seals *seal.Ring
	// Now is the clock that times of writes start from; nil means time.Now. How
	// wrong it is has no bearing on which writes are concurrent.
	Now func() time.Time
}

// Service holds the state that the sessions of K2V share. Safe for concurrent use.
//
// Errors of writes: Indeterminate, it may have happened and may be repeated at
// will; Unavailable, Overloaded, StorageFull, nothing happened; Invalid, see the
// limits.
type Service struct {
	unscoped metaapi.ItemRows // only for Session
	hub      *changes.Hub
	cfg      Config
	writes   *turnstile.Turnstile
	memory   *fairshare.Pool
	bodies   *fairshare.Pool // large ones
	answers  *fairshare.Pool // large ones
	combine  combiner
}

// New makes a service. It starts nothing; hub must run for its polls.
func New(rows metaapi.ItemRows, hub *changes.Hub, cfg Config) *Service {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	return &Service{unscoped: rows, hub: hub, cfg: cfg, writes: turnstile.New(), combine: combiner{lines: map[Name]*line{}},
		memory: fairshare.PerTenant(memory), bodies: fairshare.PerTenant(bulk), answers: fairshare.PerTenant(bulk)}
}

// Session has K2V's use cases for one caller. It is safe for concurrent use, and needs no closing.
type Session struct {
	*Service
	rows *metaapi.ScopedItemRows
}

// Session returns the operations of a caller. Without an Admission in the scope, they all fail.
func (s *Service) Session(scope metaapi.Scope) *Session {
	return &Session{Service: s, rows: scope.BindItems(s.unscoped)}
}

// Quiesce returns once every write has ended that was admitted before: what
// MayWrite says from now on holds for all writes still to come.
func (s *Service) Quiesce(ctx context.Context) error { return s.writes.Quiesce(ctx) }

// admit asks whether a bucket takes writes; leave must follow the write.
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

// AnswerMemory is what one answer may need that is as large as it may be.
const AnswerMemory = answerCopies * MaxPageBytes

// Memory is what one request holds of the memory that all share. One goroutine.
type Memory struct {
	s      *Service
	held   int64
	tenant fairshare.Tenant // is charged for held
	// among are the large ones that it counts as one of; nil if it is not large.
	among *fairshare.Pool
}

// Memory begins the account of a request; Release must follow.
func (s *Service) Memory() *Memory { return &Memory{s: s} }

// ReserveBody waits until the request has bytes in all, for a body that is still
// to come, but not for long. One that needs more gives back first what it has, so
// that none waits for another that waits. Large bodies wait for each other, and
// nobody else for them.
func (m *Memory) ReserveBody(ctx context.Context, bytes int64) error {
	return m.reserve(ctx, bytes, m.s.bodies)
}

// ReserveAnswer does the same for an answer.
func (m *Memory) ReserveAnswer(ctx context.Context, bytes int64) error {
	return m.reserve(ctx, bytes, m.s.answers)
}

func (m *Memory) reserve(ctx context.Context, bytes int64, among *fairshare.Pool) error {
	bytes = min(bytes, bulk)
	if bytes <= max(m.held, freeBytes) {
		return nil
	}
	m.Release()
	m.tenant = fairshare.TenantOf(ctx)
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if bytes > bulkBytes {
		if err := among.Acquire(ctx, m.tenant, bytes); err != nil {
			return fault.Wrap(fault.Overloaded, err, "no memory for a large request")
		}
	} else {
		among = nil
	}
	if err := m.s.memory.Acquire(ctx, m.tenant, bytes); err != nil {
		if among != nil {
			among.Release(m.tenant, bytes)
		}
		return fault.Wrap(fault.Overloaded, err, "no memory for the request")
	}
	m.held, m.among = bytes, among
	return nil
}

// Release gives back what is held.
func (m *Memory) Release() {
	if m.held == 0 {
		return
	}
	m.s.memory.Release(m.tenant, m.held)
	if m.among != nil {
		m.among.Release(m.tenant, m.held)
	}
	m.held, m.among = 0, nil
}
