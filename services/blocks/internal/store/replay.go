package store

import (
	"context"
	"errors"
	"fmt"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
)

// alwaysWritable lets a replay fill the buffer although the disk is full, so that the node starts.
type alwaysWritable struct{ kv.Store }

// Writable implements kv.Store.
func (alwaysWritable) Writable() error { return nil }

// replay restores the index commits that a crash has taken from the buffer. If that fails, the index
// counts as damaged, so that nothing is deleted until it is rebuilt.
func (s *Store) replay() error {
	s.sizesAtOpen = make(map[segment.ID]int64)
	err := change(alwaysWritable{s.index}, func(c *kv.Committer) (err error) {
		for _, seg := range s.log.Segments() {
			s.sizesAtOpen[seg.ID] = seg.End
			if indexed := s.buffer.DurableUsage(seg.ID); indexed.HasRedo && indexed.End < seg.End {
				err = errors.Join(err, s.Writer.replaySegment(c, seg.ID, indexed.End))
			}
		}
		return err
	})
	if err == nil {
		return nil
	}

	reason := fmt.Sprintf("its latest changes cannot be replayed: %v", err)
	return errors.Join(s.index.Distrust(reason), PrepareDamagedIndex(s.index), s.index.View(s.Partitions.load))
}

func (w *Writer) replaySegment(c *kv.Committer, id segment.ID, from int64) error {
	if err := w.log.MainLog(id).SyncFound(id); err != nil {
		return err
	}

	var failed error
	err := w.log.ScanFrom(id, from, func(e segment.Entry) error {
		if index.IsRedo(e) {
			failed = w.replayRecord(c, e.Location)
		}
		return failed
	})
	if failed == nil && fault.Is(err, fault.Corrupt) {
		return nil // the torn end
	}
	return err
}

// replayRecord indexes the intact blocks of a redo record. The others were never acknowledged. It
// reads past the page cache, which may still hold the data of a failed sync.
func (w *Writer) replayRecord(c *kv.Committer, at segment.Location) error {
	redo, err := readRedo(at, w.log.ReadDirect)
	if fault.Is(err, fault.Corrupt) {
		return nil
	}
	if err != nil {
		return err
	}

	var records []pending
	for _, e := range redo.Blocks {
		intact, err := w.intactCopy(e)
		if err == nil {
			records = append(records, pending{intact, redo.Owner})
		} else if !fault.Is(err, fault.Corrupt) {
			return err
		}
	}

	return c.Update(context.Background(), func(tx *kv.Tx) error {
		return tx.Replayable(func() (bool, error) {
			replaced, err := w.putBlocks(tx, at, records)
			return len(replaced) == 0, err
		})
	})
}

// intactCopy returns the indexed copy of a block if it is readable, and otherwise e after verifying it.
// The indexed copy is known to be synced, and some file systems answer even direct reads from memory.
func (w *Writer) intactCopy(e segment.Entry) (segment.Entry, error) {
	known, found, err := w.find(e.Hash)
	if err != nil {
		return e, err
	}
	if found && !known.Missing() && w.readable(known.Location) {
		return segment.Entry{Hash: e.Hash, Location: known.Location, Encoding: known.Encoding, PlainBytes: known.PlainBytes}, nil
	}

	buf := w.opts.Buffers.Get(int(e.StoredBytes))
	defer w.opts.Buffers.Put(buf)
	return e, w.log.ReadDirect(e.Location, buf)
}
