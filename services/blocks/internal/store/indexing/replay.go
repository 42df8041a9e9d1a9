package indexing

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
)

// alwaysWritable lets a replay fill the buffer although the disk is full, so that the node starts.
type alwaysWritable struct{ kv.Store }

// Writable implements kv.Store.
func (alwaysWritable) Writable() error { return nil }

// Replay restores the index commits that a crash has taken from the buffer. If that fails, the index
// counts as damaged, so that nothing is deleted until it is rebuilt, and Replay calls reload with
// the changed index.
func (x *Indexer) Replay(reload func(kv.Reader) error) error {
	x.sizesAtOpen = make(map[segment.ID]int64)
	var unused []segment.ID // replayed segments without live blocks
	err := storage.Update(alwaysWritable{x.storage.Index}, func(c *kv.Committer) (err error) {
		for _, seg := range x.storage.Volumes.Segments() {
			x.sizesAtOpen[seg.ID] = seg.End
			indexed := x.storage.Buffer.DurableUsage(seg.ID)
			if !indexed.HasRedo || indexed.End >= seg.End {
				continue
			}
			if indexed.LiveBlocks == 0 {
				unused = append(unused, seg.ID)
			}
			err = errors.Join(err, x.replaySegment(c, seg.ID, indexed.End))
		}
		return err
	})
	if err == nil && len(unused) > 0 {
		err = x.storage.Index.View(func(r kv.Reader) error { return checkReturnedFiles(r, unused) })
	}
	if err == nil {
		return nil
	}

	reason := fmt.Sprintf("its latest changes cannot be replayed: %v", err)
	return errors.Join(x.storage.Index.Distrust(reason), storage.PrepareDamagedIndex(x.storage.Index), x.storage.Index.View(reload))
}

// checkReturnedFiles fails if the replay has revived an unused segment while blocks have no location.
// That file may have been put back, and hold these blocks before its replayed part. Compaction recovers
// them only from a segment that is mostly dead, so the index must be rebuilt.
func checkReturnedFiles(r kv.Reader, unused []segment.ID) error {
	usage, err := index.Segments(r)
	if err != nil || usage[index.Nowhere].LiveBlocks == 0 {
		return err
	}
	for _, id := range unused {
		if usage[id].LiveBlocks > 0 {
			return fmt.Errorf("segment %d is back in use, and may hold missing blocks", id)
		}
	}
	return nil
}

func (x *Indexer) replaySegment(c *kv.Committer, id segment.ID, from int64) error {
	if err := x.storage.Volumes.MainLog(id).SyncFound(id); err != nil {
		return err
	}

	var failed error
	err := x.storage.Volumes.ScanFrom(id, from, func(e segment.Entry) error {
		if index.IsRedo(e) {
			failed = x.replayRecord(c, e.Location)
		}
		return failed
	})
	if failed == nil && fault.Is(err, fault.Corrupt) {
		return nil // the torn end
	}
	return err
}

// replayRecord indexes the intact blocks of a redo record. It reads past the page cache, which may
// still hold the data of a failed sync.
func (x *Indexer) replayRecord(c *kv.Committer, at segment.Location) error {
	redo, err := ReadRedo(at, x.storage.Volumes.ReadDirect)
	if err != nil {
		return x.skipIfCorrupt(err)
	}

	var records []Pending
	for _, e := range redo.Blocks {
		intact, err := x.intactCopy(e)
		if err == nil {
			records = append(records, Pending{intact, redo.Owner})
		} else if err := x.skipIfCorrupt(err); err != nil {
			return err
		}
	}

	return c.Update(context.Background(), func(tx *kv.Tx) error {
		return tx.Replayable(func() (bool, error) {
			replaced, err := x.putBlocks(tx, at, records)
			return len(replaced) == 0, err
		})
	})
}

// skipIfCorrupt logs corruption, and returns any other error. A replay cannot tell a torn write, which
// was never acknowledged, from bit rot.
func (x *Indexer) skipIfCorrupt(err error) error {
	if !fault.Is(err, fault.Corrupt) {
		return err
	}
	x.storage.Options.Log.Warn("skipping a torn or corrupt record after a crash", slog.Any("error", err))
	return nil
}

// intactCopy returns the indexed copy of a block if it is readable, and otherwise e after verifying it.
// The indexed copy is known to be synced, and some file systems answer even direct reads from memory.
func (x *Indexer) intactCopy(e segment.Entry) (segment.Entry, error) {
	known, found, err := x.storage.Find(e.Hash)
	if err != nil {
		return e, err
	}
	if found && !known.Missing() && x.storage.Readable(known.Location) {
		return segment.Entry{Hash: e.Hash, Location: known.Location, Encoding: known.Encoding, PlainBytes: known.PlainBytes}, nil
	}

	buf := x.storage.Options.Buffers.Get(int(e.StoredBytes))
	defer x.storage.Options.Buffers.Put(buf)
	return e, x.storage.Volumes.ReadDirect(e.Location, buf)
}
