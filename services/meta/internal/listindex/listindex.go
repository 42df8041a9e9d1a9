// Package listindex maintains a node's listing index. For each live row, the index holds the fields
// that listings need, in row order and separately from the rows. A deleted row has no entry, so a
// listing never has to skip row tombstones.
//
// The LSM store keeps its own tombstone for each deleted key for hours, and iterators must skip all
// of these tombstones. The index is therefore divided into ranges, and each range is stored under a
// numbered key prefix, called a sheet. Once the deleted entries of a range far outnumber the live
// entries, the live entries are copied to a new key prefix, and the old keys are never read again.
// A delete thus costs about one entry copy, amortized, and a listing reads little more than it
// returns, however many rows were deleted.
//
//	  sheet 1         sheet 7          sheet 1
//	| a b c ........ | p q r s |      t u v …      row order
//	                fence    fence
//
// If the next range is under another key prefix, a range ends with an entry without a value, called
// a fence. The fence entry stops an iterator before it runs into the deleted entries that follow
// under the old prefix.
//
// Crash safety: an entry changes in the same commit as its row, and a range's key prefix changes in
// the same commit that copies the range's entries. The stored entry counts of a range may be
// slightly off, which affects only the time of the range's next compaction.
package listindex

import (
	"bytes"
	"slices"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Sizes are the thresholds for splitting, compacting and merging the ranges of an index.
type Sizes struct {
	// SplitAbove is the number of live entries above which a range is split.
	SplitAbove int
	// DeadSlack delays compaction: a range is compacted once its dead entries exceed twice its live
	// entries plus DeadSlack.
	DeadSlack int
	// MaxMerged limits the number of entries in a range that a compaction forms by merging
	// neighbouring ranges.
	MaxMerged int
}

// DefaultSizes are the thresholds for stores on disk, chosen so that a compaction takes a few
// milliseconds.
var DefaultSizes = Sizes{SplitAbove: 2048, DeadSlack: 64, MaxMerged: 512}

// persistEvery is the number of entry changes after which a range's counts are written to the
// store.
const persistEvery = 256

// Index is the listing index of a store. All methods except Due, Invalidate and Invalid must run on
// the goroutine that commits the store's writes.
type Index struct {
	sizes       Sizes
	budget      int // maximum bytes that one step writes
	due         chan struct{}
	invalid     atomic.Bool
	replacement uint64 // number of the index that is to replace an invalid one

	// The following fields cache the stored index state. The cache is valid while the value stored
	// under IndexStateKey equals the field `raw`. After a failed update the stored value differs, so
	// the cache is reloaded.
	raw       string
	state     record.IndexState
	ranges    []keyRange // sorted by end
	toCompact [][]byte
}

// keyRange covers the index positions from the end of the previous range up to, but excluding, the
// position in the field `end`.
type keyRange struct {
	end []byte
	record.Sheet
	changes int  // entry changes since the counts were last persisted
	queued  bool // listed in Index.toCompact
}

// New returns the Index of a store that accepts batches of up to maxBatchBytes.
func New(maxBatchBytes int, s Sizes) *Index {
	return &Index{sizes: s, budget: maxBatchBytes / 8, due: make(chan struct{}, 1)}
}

// Init adds a complete, empty index to the batch that initializes a new store.
func Init(b *kv.Batch) {
	r := record.IndexState{Phase: record.Complete, Number: 1, Sheet: 2}
	b.Set(record.IndexStateKey(), record.EncodeIndexState(&r))
	b.Set(record.SheetKey(r.Number, record.LastPosition()), record.EncodeSheet(record.Sheet{Number: r.Sheet}))
}

// Due returns a channel that is signalled when Step has work to do.
func (r *Index) Due() <-chan struct{} { return r.due }

// Invalidate schedules a rebuild of an index that is corrupt or does not match the rows. Listings
// must not use the index while Invalid returns true.
func (r *Index) Invalidate() {
	r.invalid.Store(true)
	patience.Wake(r.due)
}

// Invalid reports whether the index was invalidated and its rebuild has not yet begun. It is safe
// for concurrent use.
func (r *Index) Invalid() bool { return r.invalid.Load() }

// Put updates the index entry of a row. The parameters `was` and `is` are the row's old and new
// list. The entry is nil if the new list is Unlisted.
func (r *Index) Put(tx *kv.Tx, row []byte, was, is record.List, entry []byte) error {
	if was == is && (is == record.Unlisted || is == record.LiveItems) {
		return nil // there is no entry, or it does not depend on the value
	}

	exists, err := r.load(tx)
	if fault.Is(err, fault.Corrupt) { // the index would miss this row, so drop it and rebuild
		tx.Delete(record.IndexStateKey())
		patience.Wake(r.due)
		return nil
	}
	if err != nil || !exists {
		return err
	}
	if r.state.Phase == record.Filling && bytes.Compare(row[1:], r.state.Cursor) >= 0 {
		return nil // the rebuild has yet to reach this row
	}
	if r.state.LacksItems && (was == record.LiveItems || is == record.LiveItems) {
		return nil // Claim starts a rebuild
	}

	if was != record.Unlisted && was != is {
		r.deleteEntry(tx, record.IndexPosition(was, row))
	}
	if is != record.Unlisted {
		r.setEntry(tx, record.IndexPosition(is, row), entry, was == is)
	}
	return nil
}

// load reloads the cached state if it differs from the state that tx sees, and reports whether the
// store has an index.
func (r *Index) load(tx *kv.Tx) (exists bool, err error) {
	raw, found, err := tx.Sums().Get(record.IndexStateKey())
	if err != nil || !found || string(raw) == r.raw {
		return found, err
	}
	if r.state, err = record.DecodeIndexState(raw); err != nil {
		return false, err
	}

	r.raw, r.ranges, r.toCompact = "", nil, nil
	number := r.state.Number
	err = tx.Walk(record.SheetPrefix(), record.SheetKey(number, nil), record.SheetKey(number+1, nil), func(key, value []byte) (bool, error) {
		s, err := record.DecodeSheet(value)
		r.ranges = append(r.ranges, keyRange{end: bytes.Clone(record.SheetEnd(key)), Sheet: s})
		r.queueCompaction(len(r.ranges) - 1)
		return true, err
	})

	if n := len(r.ranges); err == nil && (n == 0 || !bytes.Equal(r.ranges[n-1].end, record.LastPosition())) {
		err = corrupt("the listing index lacks its last range")
	}
	if err != nil {
		return false, err
	}
	r.raw = string(raw)
	return true, nil
}

// rangeAt returns the index in r.ranges of the range that contains the given position.
func (r *Index) rangeAt(position []byte) int {
	i, found := slices.BinarySearchFunc(r.ranges, position, func(s keyRange, p []byte) int { return bytes.Compare(s.end, p) })
	if found {
		i++
	}
	return i
}

// start returns the first position of range i.
func (r *Index) start(i int) []byte {
	if i == 0 {
		return nil
	}
	return r.ranges[i-1].end
}

func (r *Index) setEntry(tx *kv.Tx, position, entry []byte, again bool) {
	i := r.rangeAt(position)
	s := &r.ranges[i]
	tx.Set(record.EntryKey(s.Number, position), entry)
	if again {
		s.Dead++
		r.countChange(tx, i)
		return
	}

	s.Live++
	if s.Live > r.sizes.SplitAbove && !bytes.Equal(r.start(i), position) {
		r.split(tx, i, position)
		return
	}
	r.countChange(tx, i)
}

func (r *Index) deleteEntry(tx *kv.Tx, position []byte) {
	i := r.rangeAt(position)
	s := &r.ranges[i]
	tx.Delete(record.EntryKey(s.Number, position))
	s.Live = max(0, s.Live-1)
	s.Dead++
	r.countChange(tx, i)
}

// countChange counts a change to range i, persists the range's counts every persistEvery changes,
// and queues a compaction if one is due.
func (r *Index) countChange(tx *kv.Tx, i int) {
	s := &r.ranges[i]
	s.changes++
	if s.changes >= persistEvery {
		s.changes = 0
		r.persistRange(tx, s)
	}
	r.queueCompaction(i)
}

func (r *Index) persistRange(tx *kv.Tx, s *keyRange) {
	tx.Set(record.SheetKey(r.state.Number, s.end), record.EncodeSheet(s.Sheet))
}

// queueCompaction queues range i for compaction if it has too many dead entries.
func (r *Index) queueCompaction(i int) {
	s := &r.ranges[i]
	if r.needsCompaction(s) && !s.queued {
		s.queued = true
		r.toCompact = append(r.toCompact, s.end)
		patience.Wake(r.due)
	}
}

func (r *Index) needsCompaction(s *keyRange) bool { return s.Dead > 2*s.Live+r.sizes.DeadSlack }

// split splits range i at the given position. Both parts keep the same key prefix (sheet). Each
// part gets half of the entry counts, which is only an estimate, because entries may arrive in
// order or at random.
func (r *Index) split(tx *kv.Tx, i int, position []byte) {
	s := &r.ranges[i]
	before := keyRange{end: position, Sheet: record.Sheet{Number: s.Number, Live: s.Live / 2, Dead: s.Dead / 2}}
	s.Live, s.Dead = s.Live-before.Live, s.Dead-before.Dead
	r.ranges = slices.Insert(r.ranges, i, before)
	r.persistRange(tx, &r.ranges[i])
	r.persistRange(tx, &r.ranges[i+1])
	r.saveState(tx)
}

// saveState increments the change counter and writes the IndexState.
func (r *Index) saveState(tx *kv.Tx) {
	r.state.Changes++
	raw := record.EncodeIndexState(&r.state)
	tx.Set(record.IndexStateKey(), raw)
	r.raw = string(raw)
}

// startRebuild starts a new, empty index, with key prefixes (sheet numbers) above the prefixes of
// all existing entries.
func (r *Index) startRebuild(tx *kv.Tx) error {
	number := max(uint64(time.Now().UnixMicro()), r.state.Sheet+1)
	for taken := true; taken; {
		taken = false
		err := tx.Walk(record.EntryPrefix(), record.EntryKey(number, nil), prefixEnd(record.EntryPrefix()), func(key, _ []byte) (bool, error) {
			number = record.EntrySheet(key) + 1
			taken = true
			return false, nil
		})
		if err != nil {
			return err
		}
	}

	r.state = record.IndexState{Phase: record.Filling, Number: number, Sheet: number + 1, Changes: r.state.Changes, Maintainer: r.state.Maintainer}
	r.ranges = []keyRange{{end: record.LastPosition(), Sheet: record.Sheet{Number: r.state.Sheet}}}
	r.toCompact = nil
	r.persistRange(tx, &r.ranges[0])
	r.saveState(tx)
	return nil
}

// prefixEnd returns the first key after all keys with a one-byte prefix.
func prefixEnd(prefix []byte) []byte { return []byte{prefix[0] + 1} }
