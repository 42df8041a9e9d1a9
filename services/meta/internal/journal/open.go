package journal

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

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
	opts.Segments.KeepTorn = true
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
	if s.log, err = segment.Open(dir, opts.Segments, durable); err != nil {
		return nil, err
	}
	if err := s.recover(note, seen, begun); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", dir, err), s.log.Close())
	}
	return s, nil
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
	if err := s.replay(seen); err != nil {
		return err
	}
	if err := s.log.TruncateTorn(); err != nil {
		return err
	}
	if n := s.counters.Replayed.Load(); n > 0 {
		s.opts.Log.LogAttrs(context.Background(), slog.LevelInfo, "applied the journal", slog.Int64("records", n))
	}
	// Also when nothing was applied: the note may not have reached the disk.
	return s.Checkpoint()
}

// ErrLacking says that the journal has lost an acknowledged commit, by corruption or because its
// directory was copied while in use.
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
