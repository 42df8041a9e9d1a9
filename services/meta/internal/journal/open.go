package journal

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Open opens the journal in dir, of the commits to base, and applies to base
// what a power loss may have taken from it. A base without a journal gets one.
// Errors: Corrupt (bodies or a journal beside a base that knows nothing of them,
// acknowledged commits that are nowhere: ErrLacking), StorageFull, Internal, and those
// of segment.Open.
func Open(dir string, base Base, opts Options) (*Store, error) {
	if opts.CheckpointBytes <= 0 {
		opts.CheckpointBytes = 16 << 20
	}
	if opts.Log == nil {
		opts.Log = slog.New(slog.DiscardHandler)
	}
	// What was just written is what is read soon.
	opts.Segments.KeepCached = true
	opts.Segments.Ordered = true
	s := &Store{base: base, opts: opts, wake: make(chan struct{}, 1)}
	note, begun, err := position(base, record.DurableKey())
	if err != nil {
		return nil, err
	}
	seen, _, err := position(base, record.AppliedKey())
	if err == nil && !begun {
		err = claimed(base, dir)
	}
	if err != nil {
		return nil, err
	}
	durable, err := ends(base, note, seen)
	if err != nil {
		return nil, err
	}
	known := note
	if seen.Seq > note.Seq {
		known = seen
	}
	opts.Segments.CheckTorn = func(kept *segment.Log, torn []segment.Entry) error { return s.checkTorn(kept, known, torn) }
	if s.log, err = segment.Open(dir, opts.Segments, durable); err != nil {
		return nil, err
	}
	if err := s.recover(note, seen, begun); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", dir, err), s.log.Close())
	}
	return s, nil
}

// checkTorn tells corruption from a torn write. A journal record is appended only after the previous one
// is synced, so only the successor of the last intact record can be torn. A higher number in the torn end
// proves that truncating it would drop an acknowledged commit. known is the last record that base knows.
func (s *Store) checkTorn(kept *segment.Log, known record.Position, torn []segment.Entry) error {
	intact := known.Seq
	err := s.scanRecords(kept, known, func(seq uint64, _ segment.Entry) error {
		intact = seq
		return nil
	})
	if err != nil {
		return err
	}

	for _, e := range slices.Backward(torn) {
		if seq, ok := Seq(e.Hash); ok && seq > intact+1 {
			return s.lacking("the journal is corrupt between its records %d and %d", intact, seq)
		}
	}
	return nil
}

// recover applies the records after the note. seen is the last of which base
// knows, and stands in for a note that base has lost.
func (s *Store) recover(note, seen record.Position, begun bool) error {
	s.applied = note
	if !begun {
		s.applied = seen
	}
	if !begun && seen == (record.Position{}) {
		// Whatever lies in the log is older than the journal.
		for _, f := range s.log.Segments() {
			s.applied.Segment, s.applied.End = f.ID, f.End
		}
	}
	if err := s.scanRecords(s.log, s.applied, s.replayRecord); err != nil {
		return err
	}
	if seen.Seq > s.applied.Seq {
		if err := s.lacking("the journal ends with record %d, but record %d was written", s.applied.Seq, seen.Seq); err != nil {
			return err
		}
		s.applied = seen // what is written next follows it, in number and place: see ends
	}
	if n := s.counters.Replayed.Load(); n > 0 {
		s.opts.Log.LogAttrs(context.Background(), slog.LevelInfo, "applied the journal", slog.Int64("records", n))
	}
	// Also when nothing was applied: the note may not have reached the disk.
	return s.Checkpoint()
}

// ErrLacking says that the journal and base are not of one moment, as in a copy of a
// directory that was in use.
var ErrLacking = errors.New("acknowledged changes are lost")

// lacking is nil if the journal may lack what base has, which is then reported.
func (s *Store) lacking(format string, args ...any) error {
	if !s.opts.Restored {
		return fault.Wrap(fault.Corrupt, ErrLacking, format, args...)
	}
	s.opts.Log.LogAttrs(context.Background(), slog.LevelWarn, "accepting the loss of acknowledged changes", slog.String("why", fmt.Sprintf(format, args...)))
	return nil
}

// position reads a position. One that base has lost is not found.
func position(base kv.Store, key []byte) (p record.Position, found bool, err error) {
	err = base.View(func(r kv.Reader) error {
		b, ok, err := r.Get(key)
		if found = ok; fault.Is(err, fault.Corrupt) || err == nil && !ok {
			return nil
		}
		if err == nil {
			p, err = record.DecodePosition(b)
		}
		return err
	})
	return p, found, err
}

// claimed refuses a log beside a base that has no rows yet: all bodies would
// seem dead, and compaction would delete them.
func claimed(base kv.Store, dir string) error {
	files, err := glob.In(dir, "*")
	if err != nil || len(files) == 0 {
		return fault.Wrap(fault.Invalid, err, "%s", dir)
	}
	return base.View(func(r kv.Reader) error {
		_, found, err := r.Get(record.BitsKey())
		if err == nil && !found {
			err = fault.New(fault.Corrupt, "%s holds bodies of rows that are not there: "+
				"restore the rows, or move the bodies away to start as an empty node", dir)
		}
		return err
	})
}

// ends is how far each segment is known to be on stable storage: no body that a
// row points to, and no record that base knows of, is cut as torn.
func ends(base kv.Store, known ...record.Position) (map[segment.ID]int64, error) {
	usage, err := Usage(base)
	if err != nil && !fault.Is(err, fault.Corrupt) { // a node that lost it knows the positions
		return nil, err
	}
	durable := make(map[segment.ID]int64, len(usage))
	for id, u := range usage {
		durable[id] = u.End
	}
	for _, p := range known {
		if p.Segment > 0 { // also without an End: no number is used twice
			durable[p.Segment] = max(durable[p.Segment], p.End)
		}
	}
	return durable, nil
}

// Usage reads what rows have in each segment.
func Usage(store kv.Store) (all map[segment.ID]record.Usage, err error) {
	err = store.View(func(r kv.Reader) error {
		all, err = UsageIn(r)
		return err
	})
	return all, err
}

// UsageIn is Usage in a snapshot.
func UsageIn(r kv.Reader) (map[segment.ID]record.Usage, error) {
	all := make(map[segment.ID]record.Usage)
	it := r.Iterate(record.UsagePrefix())
	defer it.Close()
	for it.Next() {
		id, err := record.ParseUsageKey(it.Key())
		if err != nil {
			return nil, err
		}
		b, err := it.Value()
		if err != nil {
			return nil, err
		}
		if all[id], err = record.DecodeUsage(b); err != nil {
			return nil, err
		}
	}
	return all, it.Err()
}

// scanRecords visits the journal records after a position, in the order in which they were written.
func (s *Store) scanRecords(log *segment.Log, from record.Position, visit func(seq uint64, e segment.Entry) error) error {
	for _, f := range log.Segments() {
		if f.ID < from.Segment {
			continue
		}
		start := int64(0)
		if f.ID == from.Segment {
			start = from.End
		}

		var failed error
		err := log.ScanFrom(f.ID, start, func(e segment.Entry) error {
			if seq, ok := Seq(e.Hash); ok {
				failed = visit(seq, e)
			}
			return failed
		})
		switch {
		case failed != nil:
			return failed
		case fault.Is(err, fault.Corrupt):
			// Readers notice a lost body. A lost journal record shows as a gap in the numbers.
			s.opts.Log.LogAttrs(context.Background(), slog.LevelError, "a segment is damaged", slog.Any("error", err))
		case err != nil:
			return err
		}
	}
	return nil
}

// replayRecord applies the journal record with the given number.
func (s *Store) replayRecord(seq uint64, e segment.Entry) error {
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
