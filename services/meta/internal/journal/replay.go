package journal

import (
	"log/slog"

	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
)

// replay applies the records after s.applied, and fails if an acknowledged one is missing. seen is the last
// record that base knows. A failure keeps its evidence, so that the next attempt fails too.
func (s *Store) replay(seen record.Position) error {
	found, err := s.findRecords()
	if err != nil {
		return err
	}
	if err := s.checkReaches(found, seen.Seq); err != nil {
		return err
	}

	for _, e := range found.readable {
		if err := s.replayRecord(e); err != nil {
			return err
		}
	}
	if seen.Seq > s.applied.Seq {
		s.applied = seen // the next record follows it, in number and position: see ends
	}

	// A record is appended only after the previous one is synced, so only the successor of the last can be torn.
	if found.highestUnreadable > found.last+1 {
		return s.lacking("the journal is corrupt between its records %d and %d", found.last, found.highestUnreadable)
	}
	return nil
}

// checkReaches fails unless the records up to the last one that base knows can be read. It runs before the
// replay, which overwrites that knowledge.
func (s *Store) checkReaches(found foundRecords, seen uint64) error {
	if seen > found.last {
		return s.lacking("the journal ends with record %d, but record %d was written", found.last, seen)
	}

	for _, e := range found.readable {
		if seq, _ := Seq(e.Hash); seq > seen {
			break
		}
		if err := s.log.Read(e.Location, make([]byte, e.StoredBytes)); err != nil {
			return err
		}
	}
	return nil
}

// foundRecords describes the journal records after a position.
type foundRecords struct {
	// readable are the records that a scan reaches, in order.
	readable []segment.Entry
	// last is the number of the last of them, or of the position if there is none.
	last uint64
	// highestUnreadable is the highest number behind a corrupt header or in the torn end.
	highestUnreadable uint64
}

// findRecords reads the record headers after s.applied.
func (s *Store) findRecords() (foundRecords, error) {
	found := foundRecords{last: s.applied.Seq}
	for _, f := range s.log.Segments() {
		if f.ID < s.applied.Segment {
			continue
		}
		scanned := int64(0)
		if f.ID == s.applied.Segment {
			scanned = s.applied.End
		}

		err := s.log.ScanFrom(f.ID, scanned, func(e segment.Entry) error {
			scanned = e.End()
			if seq, ok := Seq(e.Hash); ok {
				found.readable = append(found.readable, e)
				found.last = seq
			}
			return nil
		})
		if fault.Is(err, fault.Corrupt) { // readers notice a lost body, and replay notices a lost record
			s.opts.Log.Error("a segment is damaged", slog.Any("error", err))
		} else if err != nil {
			return found, err
		}

		err = s.log.SearchHeaders(f.ID, scanned, func(e segment.Entry) {
			if seq, ok := Seq(e.Hash); ok {
				found.highestUnreadable = max(found.highestUnreadable, seq)
			}
		})
		if err != nil {
			return found, err
		}
	}
	return found, nil
}

// replayRecord applies a journal record.
func (s *Store) replayRecord(e segment.Entry) error {
	seq, _ := Seq(e.Hash)
	if seq != s.applied.Seq+1 {
		if err := s.lacking("record %d of the journal follows record %d", seq, s.applied.Seq); err != nil {
			return err
		}
	}
	data := make([]byte, e.StoredBytes)
	if err := s.log.Read(e.Location, data); err != nil {
		return err
	}
	var b kv.Batch
	if err := decodeBatch(data, &b); err != nil {
		return err
	}
	if err := s.applyAgain(&b, record.Position{Seq: seq, Segment: e.Segment, End: e.End()}); err != nil {
		return fault.Wrap(fault.StorageFull, err, "apply record %d of the journal", seq)
	}
	s.counters.Replayed.Add(1)
	return nil
}

// applyAgain is apply for a record that may be from a time when base took larger
// batches. It may be applied in parts: nobody reads before all of it is, and after
// a crash all is applied once more.
func (s *Store) applyAgain(all *kv.Batch, at record.Position) error {
	var part kv.Batch
	for _, op := range all.Ops() {
		if part.Bytes() > s.MaxBatchBytes()/2 {
			if err := s.base.CommitReserved(&part); err != nil {
				return err
			}
			part.Reset()
		}
		part.Add(op)
	}
	return s.apply(&part, at)
}
