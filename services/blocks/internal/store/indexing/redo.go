// Package indexing adds the durable records of segment files to the block index, and restores lost
// index commits from redo records after a crash.
package indexing

import (
	"context"
	"slices"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/bookkeeping"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
)

// On a slow disk, a segment is also the write-ahead log of the index. An upload appends a redo record
// after its blocks, and one sync covers both. Its index commit then stays in an index.Buffer until
// another kind of commit follows, at the latest that of KeepClock. After a crash, Open replays the
// redo records beyond each segment's indexed end.
//
// Only the main directory has redo records. Another directory can be lost without the index, which
// must then know all of its blocks.

// Indexer adds durable records to the index, and writes and replays the redo records for them. It is
// safe for concurrent use after Replay.
type Indexer struct {
	storage *storage.State
	resync  *bookkeeping.ResyncQueue

	// sizesAtOpen has the lengths of the segment files that earlier processes wrote.
	sizesAtOpen map[segment.ID]int64
}

// NewIndexer returns the Indexer of a store.
func NewIndexer(st *storage.State, resync *bookkeeping.ResyncQueue) *Indexer {
	return &Indexer{storage: st, resync: resync}
}

// Pending is a record that is written, but not indexed yet.
type Pending struct {
	segment.Entry
	Owner blockapi.Owner
}

// NewPending describes the record of a block that was appended for an owner.
func NewPending(owner blockapi.Owner, b blockapi.Block, at segment.Location) Pending {
	return Pending{segment.Entry{Location: at, Hash: b.Hash, Encoding: b.Encoding, PlainBytes: b.PlainBytes}, owner}
}

// NoRedo is the location of the redo record of blocks that have none.
var NoRedo segment.Location

// LogRedo appends and syncs a redo record for blocks that were just appended, if they share an owner
// and a segment on a slow disk. Otherwise, and after an error, it returns noRedo. The caller syncs the
// blocks in any case, which reports a failed sync and costs nothing after a successful one.
func (x *Indexer) LogRedo(lane segment.Lane, records ...Pending) segment.Location {
	first := records[0]
	log := x.storage.Volumes.MainLog(first.Segment)
	if log == nil || !log.Slow() || x.storage.Options.Damaged() {
		return NoRedo
	}

	redo := index.Redo{Owner: first.Owner}
	for _, p := range records {
		if p.Owner != first.Owner || p.Segment != first.Segment {
			return NoRedo
		}
		redo.Blocks = append(redo.Blocks, p.Entry)
	}

	at, err := log.AppendTo(lane, redo.Record())
	if err != nil {
		return NoRedo
	}
	defer log.Settle(at)

	if at.Segment != first.Segment || log.Sync(at) != nil {
		return NoRedo
	}
	return at
}

// wouldReplay reports whether a restart would reach a redo record. It runs within an update, so that
// the durable index cannot change before the commit.
func (x *Indexer) wouldReplay(redo segment.Location) bool {
	durable := x.storage.Buffer.DurableUsage(redo.Segment)
	switch {
	case !durable.HasRedo:
		return false
	case durable.End > redo.Offset: // a later record was indexed first
		return false
	case durable.End <= x.sizesAtOpen[redo.Segment]: // a failed sync of an earlier process may have left a gap
		return false
	}
	return durable.LiveBlocks > 0 // otherwise the loss of the file would go unnoticed
}

// ReadRedo reads a redo record. It lists no blocks if its segment was full, and it began the next one.
func ReadRedo(at segment.Location, read func(segment.Location, []byte) error) (index.Redo, error) {
	data := make([]byte, at.StoredBytes)
	if err := read(at, data); err != nil {
		return index.Redo{}, err
	}

	redo, err := index.DecodeRedo(data)
	if err != nil || len(redo.Blocks) == 0 || redo.Blocks[0].Segment != at.Segment {
		return index.Redo{}, err
	}
	return redo, nil
}

// IndexRecords adds durable records to the index in one commit. With a redo record, the commit needs
// no sync unless it replaces a copy, whose space may be freed at once.
func (x *Indexer) IndexRecords(ctx context.Context, commit bookkeeping.CommitFunc, redo segment.Location, records ...Pending) error {
	var replaced []index.Block
	err := commit(ctx, func(tx *kv.Tx) error {
		return tx.Replayable(func() (logged bool, err error) {
			replaced, err = x.putBlocks(tx, redo, records)
			return redo != NoRedo && len(replaced) == 0 && x.wouldReplay(redo), err
		})
	})

	if slices.ContainsFunc(replaced, index.Block.Missing) {
		x.resync.WakeUp()
	}
	return err
}

// putBlocks indexes records, and returns the copies that they replace. The failed repair of a missing
// copy becomes due at once, which takes it off the list of errors.
func (x *Indexer) putBlocks(tx *kv.Tx, redo segment.Location, records []Pending) (replaced []index.Block, err error) {
	for _, p := range records {
		old, err := index.PutBlock(tx, x.storage.Touch(p.Owner), p.Hash, index.Block{Location: p.Location, Encoding: p.Encoding, PlainBytes: p.PlainBytes})
		if err == nil && old.Missing() {
			err = index.Expedite(tx, p.Hash, x.storage.Now())
		}
		if err != nil {
			return nil, err
		}
		if old != (index.Block{}) && (old.Location != p.Location || old.Missing()) {
			replaced = append(replaced, old)
		}
	}

	if redo == NoRedo {
		return replaced, nil
	}
	return replaced, index.MarkApplied(tx, redo)
}
