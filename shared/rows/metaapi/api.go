// Package metaapi is the contract of the metadata service: rows that are
// linearizable registers, replicated by quorum (package register holds the
// protocol), and ordered scans over them.
//
// Two interfaces live here. Rows is what the rest of Hangar uses: the
// replicated table, as one thing. Replica is what one node of the metadata
// service offers; Rows is built from many of them by a coordinator that runs
// in the caller's process (package metaclient). Package metarpc carries both
// between processes.
package metaapi

import (
	"context"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
)

// Table separates kinds of rows. Numbers are stored format: append only.
type Table uint8

// The tables.
const (
	// Objects: Key = object key, no Sub.
	Objects Table = 1
	// Uploads: unfinished multipart uploads. Key = object key, Sub = upload id.
	Uploads Table = 2
	// Parts of unfinished uploads. Key = object key, Sub = upload id + part number.
	Parts Table = 3
	// Manifests: pages of block lists. Key = manifest id (16 raw bytes) + page (4 bytes).
	Manifests Table = 4
	// Items of K2V: Key = partition key, Sub = sort key.
	Items Table = 5
	// Versions: what the rows of objects name but do not hold: the content of other
	// versions than the latest, and lists of them. Key = object key, Sub = what and
	// its id. Its counters are those of the Past of objects.
	Versions Table = 6
	// Those of outboxes begin at 32: see OutboxOf.
)

// RowKey names a row. Rows of one (Bucket, Key) live in one partition, whatever
// their Table and Sub. Order within (Table, Bucket) is by Key, then Sub, bytewise.
type RowKey struct {
	Table  Table
	Bucket object.BucketID
	Key    string
	Sub    string
}

// Value is what a row holds: see register.Value.
type Value = register.Value

// Row is the state of a row as read at a quorum.
type Row struct {
	Tag register.Tag
	// Op is the operation that wrote the value or the tombstone. Unlike Tag, it stays when the row is
	// repaired or moved.
	Op register.Tag
	// Value is nil when the row does not exist (or was deleted).
	Value *Value
	// Blind says, to who decides an Update, that the row was last written whatever was
	// there, and not committed again since.
	Blind bool
}

// Entry is one element of a listing.
type Entry struct {
	Key, Sub string
	// Head of the row; nil for a common prefix.
	Head []byte
	// Body of the row if it came along; nil otherwise, whether there is one or not.
	Body []byte
	// Prefix marks a common prefix: Key then ends with the delimiter.
	Prefix bool
}

// Range selects rows of one table and bucket, in order.
type Range struct {
	Table  Table
	Bucket object.BucketID
	// Prefix that Key must have.
	Prefix string
	// Delimiter, when set, folds rows whose Key contains it after Prefix into
	// one common-prefix Entry.
	Delimiter string
	// From is the first (Key, Sub) considered; FromExcluded skips it itself.
	// When a delimiter is set and From.Key is itself a common prefix (ends in
	// the delimiter) with FromExcluded, everything under that prefix is skipped.
	FromKey, FromSub string
	FromExcluded     bool
	// Key, when set, restricts the scan to rows of exactly this Key: one
	// partition is asked instead of all.
	Key string
	// Current leaves out rows of the table Objects whose latest version is a delete
	// marker, as if they were not there.
	Current bool
	// Limit is the most entries to return, 1 to MaxScanLimit.
	Limit int
}

// MaxScanLimit bounds the entries of a page.
const MaxScanLimit = 1000

// Page is one page of a listing.
type Page struct {
	Entries []Entry
	// More says that entries follow the last one returned.
	More bool
}

// Update decides a conditional write: given the committed row it returns the
// new value (nil deletes) or an error, which ends the operation with nothing
// written and is returned to the caller as it is. It may be called more than
// once and must have no effects, but on rows that nobody else knows of yet: those it
// may write, and wait for.
type Update func(current Row) (*Value, error)

// Written reports a completed write.
type Written struct {
	Tag register.Tag
	// Replaced holds the distinct heads that replicas reported as replaced by
	// this write. It is a hint for clean-up only: it may miss some, and one
	// listed here may never have been committed.
	Replaced [][]byte
	// Settled are those of Replaced that were committed and that nobody can bring
	// back: whoever wrote them has ended, or will find out. It may miss some.
	Settled [][]byte
}

// Rows is the replicated table. All methods are safe for concurrent use.
//
// Durability: a nil error from Put, Update or Delete means a write quorum of
// every replica set of the row's partition holds the row on stable storage.
// Consistency: each row is a linearizable register. Errors: Unavailable (nothing
// happened), Indeterminate (may have happened), Overloaded, StorageFull.
type Rows interface {
	// Get reads a row; a missing row is a Row with nil Value, not an error.
	Get(ctx context.Context, key RowKey) (Row, error)
	// Put writes value whatever was there: one round trip in calm conditions.
	// A nil value deletes.
	Put(ctx context.Context, key RowKey, value *Value) (Written, error)
	// Update is a conditional write: two round trips in calm conditions.
	Update(ctx context.Context, key RowKey, decide Update) (Written, error)
	// GetMany reads rows, each as Get does. The answers are in the order of
	// keys; rows that the same nodes hold share their messages.
	GetMany(ctx context.Context, keys []RowKey) []Got
	// UpdateMany changes rows, each as Update or Put does and on its own: some may be
	// written and others not. The keys must differ: a second change of one is
	// Invalid. The answers are in the order of the changes.
	UpdateMany(ctx context.Context, changes []Change) []Changed
	// ReplicateFully copies a row to the replicas that lack it, and returns nil only if all replicas
	// have confirmed that they store it. Errors: Unavailable.
	ReplicateFully(ctx context.Context, key RowKey) error
	// Scan lists rows in order. It contains every write completed before it
	// began, in the range it covers.
	Scan(ctx context.Context, r Range) (Page, error)
	// Counters sums the counters of a bucket and table. Writes acknowledged before
	// are counted, but for those that replicas have to catch up with; a delete
	// may be missed for as long as one of its replicas has not heard of it. The zero
	// bucket stands for all buckets; Unavailable then also while nodes of an earlier
	// version, which cannot tell, are needed.
	Counters(ctx context.Context, t Table, b object.BucketID) (Counters, error)
}

// Got is one answer of GetMany.
type Got struct {
	Row
	Err error
}

// Change is one write of UpdateMany.
type Change struct {
	Key    RowKey
	Decide Update
	// Blind has Value written as by Put, in place of asking Decide.
	Blind bool
	Value *Value
	// Scope, if not nil, makes the change equivalent to a Put or Update in that scope: it has its own
	// admission and outbox records, and queues behind the process's other writes of the row. Decide
	// may then run concurrently with that of other changes.
	Scope *Scope
}

// Apply makes the change with a single Put or Update.
func (c *Change) Apply(ctx context.Context, rows Rows) (Written, error) {
	if c.Scope != nil {
		rows = c.Scope.Bind(rows)
	}
	if c.Blind {
		return rows.Put(ctx, c.Key, c.Value)
	}
	return rows.Update(ctx, c.Key, c.Decide)
}

// Changed is one answer of UpdateMany.
type Changed struct {
	Written
	Err error
}

// Counters are the sums of Value.Count and Value.Bytes over live rows.
type Counters struct{ Count, Bytes int64 }

// Plus is the sum of two counters.
func (c Counters) Plus(d Counters) Counters { return Counters{c.Count + d.Count, c.Bytes + d.Bytes} }

// Minus is the difference of two counters.
func (c Counters) Minus(d Counters) Counters { return Counters{c.Count - d.Count, c.Bytes - d.Bytes} }

// Queued is an optional interface for implementations of Rows that may have replicas behind a slow
// link.
type Queued interface {
	// Turn waits until a write of the given size to a row would not congest the link. The caller must
	// call the returned function after the write. Errors: Unavailable, and the error of ctx; nothing
	// was sent in either case.
	Turn(ctx context.Context, key RowKey, bytes int) (done func(), err error)
}

// Turn calls Queued.Turn if the given Rows implement Queued, and otherwise returns at once. Turn is
// for writes that carry a client's content inline. Call Turn before starting any timeout, because
// the wait grows with the queue of writes.
func Turn(ctx context.Context, rows Rows, key RowKey, bytes int) (done func(), err error) {
	if q, ok := rows.(Queued); ok {
		return q.Turn(ctx, key, bytes)
	}
	return func() {}, nil
}
