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

// Replay restores the index commits that a crash has taken from the buffer. If that fails or
// meets corruption, the index counts as damaged, so that nothing is deleted until it is rebuilt, and
// Replay calls reload with the changed index.
func (x *Indexer) Replay(reload func(kv.Reader) error) error {
	x.sizesAtOpen = make(map[segment.ID]int64)
	var unused []segment.ID       // replayed segments without live blocks
	var rotten []segment.Location // the ends of replayed segments with corrupt records
	err := storage.Update(alwaysWritable{x.storage.Index}, func(c *kv.Committer) (err error) {
		for _, seg := range x.storage.Volumes.Segments() {
			x.sizesAtOpen[seg.ID] = seg.End
			indexed := x.storage.Buffer.DurableUsage(seg.ID)
			if !indexed.HasRedo {
				continue
			}
			if indexed.LiveBlocks == 0 && indexed.End < seg.End {
				unused = append(unused, seg.ID)
			}

			rot, failed := x.replaySegment(c, seg, indexed.End)
			err = errors.Join(err, rot, failed)
			if rot != nil && failed == nil {
				rotten = append(rotten, segment.Location{Segment: seg.ID, Offset: seg.End})
			}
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
	if err := x.storage.Index.Distrust(reason); err != nil {
		return err
	}
	return errors.Join(x.markReplayed(rotten), storage.PrepareDamagedIndex(x.storage.Index), x.storage.Index.View(reload))
}

// markReplayed moves the start of the next replay to the given ends, so that a corrupt record causes
// only one rebuild.
func (x *Indexer) markReplayed(ends []segment.Location) error {
	if len(ends) == 0 {
		return nil
	}
	return storage.Update(alwaysWritable{x.storage.Index}, func(c *kv.Committer) error {
		return c.Update(context.Background(), func(tx *kv.Tx) (err error) {
			for _, end := range ends {
				err = errors.Join(err, index.MarkApplied(tx, end))
			}
			return err
		})
	})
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

// replaySegment replays the redo records of a segment from an offset on. The first result describes
// corrupt records that are not torn, and so may have been acknowledged.
func (x *Indexer) replaySegment(c *kv.Committer, seg segment.Info, from int64) (rot, err error) {
	log := x.storage.Volumes.MainLog(seg.ID)
	rot = log.InspectTail(seg.ID, from)
	if rot != nil && !fault.Is(rot, fault.Corrupt) {
		return nil, rot
	}
	if from >= seg.End {
		return rot, nil
	}
	if err := log.SyncFound(seg.ID); err != nil {
		return rot, err
	}

	var failed error
	err = x.storage.Volumes.ScanFrom(seg.ID, from, func(e segment.Entry) error {
		if index.IsRedo(e) {
			failed = x.replayRecord(c, e.Location, func(err error) { rot = err })
		}
		return failed
	})
	if failed == nil && fault.Is(err, fault.Corrupt) {
		return rot, nil // the torn end
	}
	return rot, err
}

// replayRecord indexes the intact blocks of a redo record, and reports corrupt records that are not
// torn. It reads past the page cache, which may still hold the data of a failed sync.
func (x *Indexer) replayRecord(c *kv.Committer, at segment.Location, reportRot func(error)) error {
	read := func(at segment.Location, data []byte) error {
		err := x.storage.Volumes.ReadDirect(at, data)
		if fault.Is(err, fault.Corrupt) && !segment.LooksTorn(data) {
			reportRot(err)
		}
		return err
	}

	redo, err := ReadRedo(at, read)
	if err != nil {
		return x.skipIfCorrupt(err)
	}

	var records []Pending
	for _, e := range redo.Blocks {
		intact, err := x.intactCopy(e, read)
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

// skipIfCorrupt logs corruption, and returns any other error.
func (x *Indexer) skipIfCorrupt(err error) error {
	if !fault.Is(err, fault.Corrupt) {
		return err
	}
	x.storage.Options.Log.Warn("skipping a torn or corrupt record after a crash", slog.Any("error", err))
	return nil
}

// intactCopy returns the indexed copy of a block if it is readable, and otherwise e after verifying it.
// The indexed copy is known to be synced, and some file systems answer even direct reads from memory.
func (x *Indexer) intactCopy(e segment.Entry, read func(segment.Location, []byte) error) (segment.Entry, error) {
	known, found, err := x.storage.Find(e.Hash)
	if err != nil {
		return e, err
	}
	if found && !known.Missing() && x.storage.Readable(known.Location) {
		return segment.Entry{Hash: e.Hash, Location: known.Location, Encoding: known.Encoding, PlainBytes: known.PlainBytes}, nil
	}

	buf := x.storage.Options.Buffers.Get(int(e.StoredBytes))
	defer x.storage.Options.Buffers.Put(buf)
	return e, read(e.Location, buf)
}
