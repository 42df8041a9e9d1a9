package metaapi

import (
	"context"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
)

// Bounds of one node's scan page. A replica may answer with less than it was
// asked for, never with more.
const (
	// MaxScanRows bounds ScanRequest.Limit.
	MaxScanRows = 4096
	// MaxScanBytes bounds ScanRequest.MaxBytes. It keeps a page, with its
	// framing, below the transport's message limit of 1 MiB.
	MaxScanBytes = 768 << 10
)

// MaxBatchRows bounds the requests of HandleMany.
const MaxBatchRows = 128

// Replica is what one node of the metadata service offers. It knows the
// partitions it holds and nothing about other nodes. All methods are safe for
// concurrent use.
//
// Epochs: a request made in an older epoch than the replica has adopted is
// answered Old; one made in a newer epoch is adopted durably before anything
// else happens. For a Scan that goes for every partition the node holds.
//
// Admission: a Handle or Scan that was admitted by control state older than the
// last change of access that the replica knows is answered Behind, with nothing
// done. One that is admitted by 0, or by newer control state than the replica's,
// is served.
//
// Rows of partitions that the node does not hold in the request's epoch may be
// left out of a Scan, of Counters and of an Index.
//
// Changes: a node numbers what it commits of the table Items, with numbers that
// only grow, as long as its store is the same incarnation. A row has the number
// of the commit that gave it its present tag.
//
// Errors: Overloaded, StorageFull, Invalid and Unavailable mean that nothing
// happened and nothing will; any other error leaves open whether it did.
type Replica interface {
	// Handle runs one request of the row protocol, atomically per row, and
	// returns once its effect is on stable storage. A request that comes too
	// late or from an old epoch is a Reply, not an error. It must not keep
	// q.Row.Value.Body after it returned, not even when it returned early.
	Handle(ctx context.Context, key RowKey, q register.Request) (register.Reply, error)
	// HandleMany runs up to MaxBatchRows requests, each as Handle does and by
	// itself, and answers in their order. Those that write share a commit.
	HandleMany(ctx context.Context, rows []RowRequest) []RowReply
	// Scan lists what this node holds, committed or not.
	Scan(ctx context.Context, q ScanRequest) (ScanReply, error)
	// Counters returns what the node's rows of a table and bucket add up to,
	// for each partition the node holds. The zero bucket stands for all buckets; then
	// partitions that add up to nothing are named as well.
	Counters(ctx context.Context, t Table, b object.BucketID) (PartitionCounters, error)
	// Index lists the Keys of the node's live items.
	Index(ctx context.Context, q IndexRequest) (IndexReply, error)
	// Inventory lists the rows this node holds in some slices, delete markers
	// included, and maybe rows that were only promised: for copies and repair. It is
	// Unavailable when the node does not serve the partition of each slice in
	// the request's epoch. It may be late by what is not acknowledged yet.
	Inventory(ctx context.Context, q InventoryRequest) (InventoryReply, error)
}

// RowRequest is one request of HandleMany.
type RowRequest struct {
	Key RowKey
	register.Request
}

// RowReply is one answer of HandleMany.
type RowReply struct {
	register.Reply
	Err error
}

// Sift is the HandleMany of what stands before a replica: refuse answers the
// requests that do not get through, and is nil for those that do, which next
// handles together.
func Sift(rows []RowRequest, refuse func(*RowRequest) *RowReply, next func([]RowRequest) []RowReply) []RowReply {
	refused := map[int]*RowReply{}
	for i := range rows {
		if r := refuse(&rows[i]); r != nil {
			refused[i] = r
		}
	}
	if len(refused) == 0 {
		return next(rows)
	}
	through := make([]RowRequest, 0, len(rows)-len(refused))
	for i := range rows {
		if refused[i] == nil {
			through = append(through, rows[i])
		}
	}
	answers, replies := next(through), make([]RowReply, len(rows))
	for i := range replies {
		if r := refused[i]; r != nil {
			replies[i] = *r
		} else {
			replies[i], answers = answers[0], answers[1:]
		}
	}
	return replies
}

// ScanRequest asks a node for the rows it holds of one Table and Bucket, in
// (Key, Sub) order: those whose Key has Prefix (or equals Key, when that is
// set) and that are not below (FromKey, FromSub).
type ScanRequest struct {
	Epoch uint64
	// Admitted and Stale are as in register.Request.
	Admitted uint64
	Stale    bool

	Table  Table
	Bucket object.BucketID
	Prefix string
	// Key, when set, selects rows of exactly this key.
	Key string
	// Delimiter, when set, folds common prefixes: see ScanRow.Folded.
	Delimiter string
	// Current has rows that Hides be listed as Deleted.
	Current bool
	// FromKey and FromSub are the first position considered, inclusive. They
	// need not name a valid key: to exclude (k, s) the caller asks from
	// (k, s+"\x00"), and to pass a prefix, from the first string above all
	// that have it.
	FromKey, FromSub string
	// UntilSub, unless empty, is the first Sub that is not considered any more.
	// Reverse goes from the last row to the first. Both only with Key, and
	// without Delimiter.
	UntilSub string
	Reverse  bool
	// Changes, only with Key and in the table Items, asks for rows that changed
	// after the number After, if that is from the Incarnation of the node's
	// store, and for all rows otherwise.
	Changes            bool
	Incarnation, After uint64
	// Live asks for what a listing shows: rows that are deleted are left out, but for
	// one now and then, so that a page ends. Not with what is only with Key. Nodes of
	// before there was Live list them all.
	Live bool
	// SkipDeleted, only with Key and without Changes, allows the node to omit deleted K2V items (see
	// IsLiveItem). Nodes without an index of live items list them all the same.
	SkipDeleted bool
	// Limit bounds the rows of the answer, 1 to MaxScanRows.
	Limit int
	// BodyBytes, only with Key, is how long a body may be to come along with its
	// row; 0 asks for none.
	BodyBytes int
	// MaxBytes bounds the sum of the lengths of Key, Sub, Head and Body in the
	// answer, 1 to MaxScanBytes. The first row is returned whatever its size.
	MaxBytes int
}

// Check is nil when a request is one that a node may be asked. Errors: Invalid.
func (q *ScanRequest) Check() error {
	if q.Limit < 1 || q.Limit > MaxScanRows || q.MaxBytes < 1 || q.MaxBytes > MaxScanBytes || q.BodyBytes < 0 {
		return fault.New(fault.Invalid, "a scan of %d rows and %d bytes", q.Limit, q.MaxBytes)
	}
	if inKey := q.Key != "" && q.Delimiter == ""; !inKey && (q.UntilSub != "" || q.Reverse || q.Changes || q.BodyBytes != 0) {
		return fault.New(fault.Invalid, "a scan with bounds for one key, but of many")
	}
	if q.Live && (q.UntilSub != "" || q.Reverse || q.Changes || q.BodyBytes != 0) {
		return fault.New(fault.Invalid, "a scan of live rows with bounds for one key")
	}
	if q.Changes && (q.Table != Items || q.Reverse) {
		return fault.New(fault.Invalid, "changes of a table that does not number them")
	}
	return nil
}

// ScanReply is one node's page.
type ScanReply struct {
	// Old says that the request's epoch has been left; Epoch is the node's.
	// There are no rows then.
	Old   bool
	Epoch uint64
	// Behind, unless 0, is what the request must be admitted by at least. There
	// are no rows then.
	Behind uint64
	// Incarnation of the node's store, and Last, the number of the last change in
	// the picture that Rows are from. Only with Changes.
	Incarnation, Last uint64
	// Rows ascend by (Key, Sub), or descend with Reverse. Every row the node holds between the start of
	// the request and the last of Rows is among them, or was folded, or is deleted while Live or SkipDeleted was asked for.
	Rows []ScanRow
	// Exhausted says that no row follows the last of Rows.
	Exhausted bool
}

// CheckReply is nil when a node can have given the reply. Errors: Corrupt.
func (q *ScanRequest) CheckReply(r *ScanReply) error {
	if r.Old || r.Behind > 0 {
		return nil
	}
	return checkPage(r.Rows, r.Exhausted, q.reaches, func(a, b *ScanRow) int {
		return Compare(a.Key, a.Sub, b.Key, b.Sub, q.Reverse)
	})
}

// reaches reports whether a page may begin with a row.
func (q *ScanRequest) reaches(row *ScanRow) bool {
	if q.Reverse {
		return row.Key == q.Key && (q.UntilSub == "" || row.Sub < q.UntilSub)
	}
	return Compare(row.Key, row.Sub, q.FromKey, q.FromSub, false) >= 0
}

// checkPage is Corrupt unless rows ascend, as order says, from one that may be the
// first, and there are none only where none follow.
func checkPage[T any](rows []T, exhausted bool, first func(*T) bool, order func(a, b *T) int) error {
	switch {
	case len(rows) == 0 && !exhausted:
		return fault.New(fault.Corrupt, "an empty page that promises more")
	case len(rows) > 0 && !first(&rows[0]):
		return fault.New(fault.Corrupt, "a page that starts elsewhere")
	}
	for i := range rows {
		if i > 0 && order(&rows[i-1], &rows[i]) >= 0 {
			return fault.New(fault.Corrupt, "a page that is out of order")
		}
	}
	return nil
}

// ScanRow is a row as one node holds it. It need not be committed: only the
// agreement of a quorum says that.
type ScanRow struct {
	Key, Sub string
	Tag      register.Tag
	// Deleted marks a delete marker, which has no Head.
	Deleted bool
	Head    []byte
	// Body, if it was asked for. Nil also when the node could not come by it:
	// whoever needs it then reads the row.
	Body []byte
	// Folded marks the first row under a common prefix that is not Deleted, a
	// witness for that prefix: the node then left out every further row under
	// it. The common prefix is Key up to the end of the first Delimiter that
	// follows the request's Prefix. Deleted rows before the witness are listed
	// like any other. The witness may come without its Head.
	Folded bool
	// Change is the number of the row's last change on this node. Only with
	// Changes.
	Change uint64
}

// IndexRequest asks a node for the Keys of a table and bucket with live items,
// from From to before Until (empty: to the end), in either direction.
type IndexRequest struct {
	Epoch, Admitted uint64
	Stale           bool // as in register.Request
	Table           Table
	Bucket          object.BucketID
	From, Until     string
	Reverse         bool
	// Limit bounds the rows of the answer, 1 to MaxScanLimit.
	Limit int
}

// Check is nil when a request is one that a node may be asked. Errors: Invalid.
func (q *IndexRequest) Check() error {
	if q.Limit < 1 || q.Limit > MaxScanLimit || q.Table != Items {
		return fault.New(fault.Invalid, "an index of %d keys of table %d", q.Limit, q.Table)
	}
	return nil
}

// IndexReply is one node's page of the index. Old, Epoch and Behind are as in
// ScanReply.
type IndexReply struct {
	Old           bool
	Epoch, Behind uint64
	Rows          []IndexEntry
	// Exhausted says that no Key follows the last of Rows.
	Exhausted bool
}

// CheckReply is nil when a node can have given the reply. Errors: Corrupt.
func (q *IndexRequest) CheckReply(r *IndexReply) error {
	if r.Old || r.Behind > 0 {
		return nil
	}
	first := func(e *IndexEntry) bool { return e.Key >= q.From && (q.Until == "" || e.Key < q.Until) }
	return checkPage(r.Rows, r.Exhausted, first, func(a, b *IndexEntry) int {
		return Compare(a.Key, "", b.Key, "", q.Reverse)
	})
}

// PartitionCounters are a node's counters for one table and bucket. Partitions
// without rows may be missing.
type PartitionCounters []PartitionCounter

// PartitionCounter is what the rows of one partition add up to.
type PartitionCounter struct {
	// Partition is its name: a node that has not yet counted anew since partitions
	// were split tells of those before.
	Partition layout.Partition
	Counters
}
