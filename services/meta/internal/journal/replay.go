package journal

import (
	"log/slog"

	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
)

// replay applies the records after s.applied, and fails if an acknowledged one is lost. seen is the last
// record that base knows. A failure keeps its evidence, so that the next attempt fails too.
func (s *Store) replay(seen record.Position) error {
	found, err := s.findRecords(seen.Seq)
	if err != nil {
		return err
	}

	var refusal error
	if found.firstLost != 0 {
		lost := max(1, int64(found.newest-s.applied.Seq)-int64(len(found.intact)))
		refusal = s.lacking("the journal lacks at least %d of its commits, starting with number %d", lost, found.firstLost)
	}
	if refusal != nil {
		if found.firstLost <= seen.Seq {
			return refusal // a partial replay would roll back the rows, and seen with them
		}
		found.intact = found.intact[:found.beforeLoss] // a merge can still use these commits
	}

	for _, e := range found.intact {
		if err := s.replayRecord(e); err != nil {
			return err
		}
	}
	if seen.Seq > s.applied.Seq {
		s.applied = seen // the next record follows it, in number and position: see ends
	}
	return refusal
}

// foundRecords describes the journal records after a position.
type foundRecords struct {
	// intact are the records that can be replayed, in order.
	intact []segment.Entry
	// last is the number of the last of them, or of the position if there is none.
	last uint64
	// newest is the highest number that is known to have been committed.
	newest uint64
	// firstLost is the number of the first acknowledged record that is not among them, or 0.
	firstLost uint64
	// beforeLoss is how many intact records precede firstLost.
	beforeLoss int
}

// loseNext notes that the successor of the last record is lost.
func (f *foundRecords) loseNext() {
	if f.firstLost == 0 {
		f.firstLost = f.last + 1
		f.beforeLoss = len(f.intact)
	}
}

// findRecords verifies the journal records after s.applied, and changes nothing. seen is the number of
// the last record that base has applied, so a journal that ends before that number has lost records.
func (s *Store) findRecords(seen uint64) (foundRecords, error) {
	found := foundRecords{last: s.applied.Seq, newest: max(seen, s.applied.Seq)}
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
			return s.verifyRecord(&found, e)
		})
		if fault.Is(err, fault.Corrupt) { // readers notice a lost body, and the numbers show a lost record
			s.opts.Log.Error("a segment is damaged", slog.Any("error", err))
		} else if err != nil {
			return found, err
		}

		// A record is appended only after the previous one is synced. So a header in the torn end, or
		// behind a corrupt header, proves that its predecessor was acknowledged.
		err = s.log.SearchHeaders(f.ID, scanned, func(e segment.Entry) {
			if seq, ok := Seq(e.Hash); ok && seq > found.newest {
				found.newest = seq - 1
			}
		})
		if err != nil {
			return found, err
		}
	}

	if found.newest > found.last {
		found.loseNext()
	}
	return found, nil
}

// verifyRecord adds e to found if it is an intact journal record, and notes a gap or corruption.
func (s *Store) verifyRecord(found *foundRecords, e segment.Entry) error {
	seq, ok := Seq(e.Hash)
	if !ok {
		return nil
	}
	found.newest = max(found.newest, seq)

	err := s.log.Read(e.Location, make([]byte, e.StoredBytes))
	if fault.Is(err, fault.Corrupt) {
		found.loseNext()
		return nil
	}
	if err != nil {
		return err
	}

	if seq != found.last+1 {
		found.loseNext()
	}
	found.intact = append(found.intact, e)
	found.last = seq
	return nil
}

// replayRecord applies a journal record.
func (s *Store) replayRecord(e segment.Entry) error {
	seq, _ := Seq(e.Hash)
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
