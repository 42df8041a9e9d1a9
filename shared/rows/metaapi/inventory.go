package metaapi

import (
	"bytes"
	"math/bits"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/register"
)

// SliceBits is how finely rows are divided, whatever the number of partitions:
// a partition is a run of slices.
const SliceBits = layout.MaxBits

// Slices is a set of slices. The zero Slices is empty.
type Slices [1 << SliceBits / 64]uint64

// Add puts a slice into the set.
func (s *Slices) Add(slice uint16) { s[slice/64] |= 1 << (slice % 64) }

// Has reports whether a slice is in the set.
func (s *Slices) Has(slice uint16) bool { return s[slice/64]>>(slice%64)&1 == 1 }

// AddPartition puts the slices of a partition into the set, in a cluster with
// so many partition bits.
func (s *Slices) AddPartition(p layout.Partition, partitionBits uint8) {
	run := uint16(1) << (SliceBits - partitionBits)
	for i := range run {
		s.Add(uint16(p)*run + i)
	}
}

// Len is the number of slices in the set.
func (s *Slices) Len() (n int) {
	for _, w := range s {
		n += bits.OnesCount64(w)
	}
	return n
}

// Each calls f for each slice in the set, in order.
func (s *Slices) Each(f func(slice uint16)) {
	for i, w := range s {
		for ; w != 0; w &= w - 1 {
			f(uint16(i*64 + bits.TrailingZeros64(w)))
		}
	}
}

// MaxInventoryBytes bounds InventoryRequest.MaxBytes, as MaxScanBytes does.
const MaxInventoryBytes = 512 << 10

// InventoryRowBytes is what a row counts against InventoryRequest.MaxBytes
// besides the lengths of its Key and Sub.
const InventoryRowBytes = 96

// InventoryRequest asks a node for all rows it holds in some slices, whatever
// their table and bucket, in the order of (Table, Bucket, Key, Sub).
type InventoryRequest struct {
	Epoch  uint64
	Slices Slices
	// After is the Next of an earlier reply, of any node, or nil to begin.
	After []byte
	// Limit bounds the rows of the answer, 1 to MaxScanRows.
	Limit int
	// MaxBytes bounds the answer, 1 to MaxInventoryBytes: see
	// InventoryRowBytes. The first row is returned whatever its size.
	MaxBytes int
	// LastCommits, unless 0, asks only for the rows that the node wrote in so many of its latest
	// commits. A node may ignore it: see InventoryReply.Recent.
	LastCommits uint64
}

// Check is nil when the bounds of the request are in order. Errors: Invalid.
func (q *InventoryRequest) Check() error {
	if q.Limit < 1 || q.Limit > MaxScanRows || q.MaxBytes < 1 || q.MaxBytes > MaxInventoryBytes {
		return fault.New(fault.Invalid, "an inventory of %d rows and %d bytes", q.Limit, q.MaxBytes)
	}
	return nil
}

// InventoryReply is one page.
type InventoryReply struct {
	// Old says that the request's epoch has been left; Epoch is the node's.
	// There is nothing else then.
	Old   bool
	Epoch uint64
	// Rows are all that the node holds between the request's After and Next.
	// Since a node looks only at so many rows for one answer, there may be
	// none although more follow.
	Rows []InventoryRow
	// Next is where to go on: the key that some row is, or would be, stored under
	// (docs/format/meta.md). So positions are the same for all nodes and order
	// bytewise like the rows.
	Next []byte
	// Done says that nothing follows.
	Done bool
	// Total is, for a request without After, how many rows that were ever
	// written the node holds in the slices, forgotten ones left out.
	Total uint64
	// Recent reports that Rows is limited by LastCommits. It is false if the node has no more commits
	// than that.
	Recent bool
}

// InventoryRow is a row as one node holds it, committed or not.
type InventoryRow struct {
	Key RowKey
	// Tag is zero for a row that was only promised.
	Tag, Promised register.Tag
	// Live is false for a delete marker and for a row that was never written.
	Live bool
	// Size of head and body.
	Size int64
}

// maxPosition is more than the longest key of a store.
const maxPosition = 8 << 10

// CheckReply is nil when a node can have given the reply. Errors: Corrupt.
func (q *InventoryRequest) CheckReply(r *InventoryReply) error {
	switch {
	case r.Old:
		return nil
	case len(r.Rows) > q.Limit:
		return fault.New(fault.Corrupt, "%d rows, not the %d asked for", len(r.Rows), q.Limit)
	case !r.Done && (len(r.Next) > maxPosition || string(r.Next) <= string(q.After)):
		return fault.New(fault.Corrupt, "it does not advance")
	}
	for i := range r.Rows {
		k := &r.Rows[i].Key
		if !q.Slices.Has(k.slice()) || i > 0 && !r.Rows[i-1].Key.before(k) {
			return fault.New(fault.Corrupt, "row %d is not one that was asked for, or out of order", i)
		}
	}
	return nil
}

// slice is that of the row.
func (k *RowKey) slice() uint16 { return uint16(layout.OfRow(k.Bucket, k.Key, SliceBits)) }

// before reports whether k comes before o in an inventory.
func (k *RowKey) before(o *RowKey) bool {
	if k.Table != o.Table {
		return k.Table < o.Table
	}
	if c := bytes.Compare(k.Bucket[:], o.Bucket[:]); c != 0 {
		return c < 0
	}
	return Compare(k.Key, k.Sub, o.Key, o.Sub, false) < 0
}
