package control

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
)

// Layout reads the layout for a decision; nil when none was ever applied.
func (s *Store) Layout(ctx context.Context) (*catalog.Layout, catalog.Revision, error) {
	return load[catalog.Layout](ctx, s, keyLayout)
}

// Staged reads the staged changes; nil when there are none.
func (s *Store) Staged(ctx context.Context) (*catalog.StagedLayout, catalog.Revision, error) {
	return load[catalog.StagedLayout](ctx, s, keyStaged)
}

// StageLayout applies change to the staged changes, which may be empty.
func (s *Store) StageLayout(ctx context.Context, change func(*catalog.StagedLayout) error) (catalog.Revision, error) {
	return upsert(ctx, s, keyStaged, change)
}

// RevertLayout drops the staged changes.
func (s *Store) RevertLayout(ctx context.Context) (catalog.Revision, error) {
	return s.StageLayout(ctx, func(l *catalog.StagedLayout) error {
		*l = catalog.StagedLayout{}
		return nil
	})
}

// ApplyLayout stores next as the layout if the current one has the revision expect, where 0 means
// none. It then clears the staged changes if they still have the revision staged, where 0 leaves them
// alone. A crash between the two writes leaves applied changes staged, and applying them again
// changes nothing.
func (s *Store) ApplyLayout(ctx context.Context, next catalog.Layout, expect, staged catalog.Revision) (catalog.Revision, error) {
	if err := checkBase(ctx, keyStaged, staged); err != nil { // next was computed from that record
		return 0, err
	}
	_, now, err := loadEntry[catalog.Layout](ctx, s, keyLayout)
	if err != nil {
		return 0, err
	}
	if now.rev != expect {
		return 0, fault.New(fault.Conflict, "the layout was changed")
	}
	rev, err := rewrite(ctx, s, keyLayout, &next, now)
	if err != nil || staged == 0 {
		return rev, err
	}
	cleared, err := s.put(ctx, keyStaged, catalog.StagedLayout{}, staged)
	switch {
	case err == nil:
		return cleared, nil
	case fault.Is(err, fault.Conflict): // staged again meanwhile: keep that
		return rev, nil
	default:
		return rev, err
	}
}

// TakeMetaLows writes down the low marks gathered for a joint epoch of the
// rows' ring; one for each partition. Nothing changes when that epoch has
// them, or is over.
func (s *Store) TakeMetaLows(ctx context.Context, epoch uint64, lows map[layout.Partition]register.Tag) (*catalog.Layout, catalog.Revision, error) {
	return s.modifyLayout(ctx, func(l *catalog.Layout) error { return l.TakeLows(epoch, lows) })
}

// EndRing ends the change of a service's ring that is joint in epoch, and with
// the last ring the change. The caller knows that everything is in place.
// Nothing changes, and ended is false, when that epoch is over.
func (s *Store) EndRing(ctx context.Context, service string, epoch uint64) (l *catalog.Layout, ended bool, err error) {
	l, _, err = s.modifyLayout(ctx, func(l *catalog.Layout) error {
		err := l.EndRing(service, epoch)
		ended = err == nil
		return err
	})
	return l, ended && err == nil, err
}

// AbortChange takes the layout version back that is under way. Conflict when
// none is, or another.
func (s *Store) AbortChange(ctx context.Context, version uint64) (*catalog.Layout, catalog.Revision, error) {
	return s.modifyLayout(ctx, func(l *catalog.Layout) error { return l.Abort(version) })
}

// SkipNodes declares nodes dead for the change under way, see Change.Skip.
// check, unless nil, may refuse on the layout as it would be. Conflict when
// that version is not under way.
func (s *Store) SkipNodes(ctx context.Context, version uint64, nodes []object.NodeID, check func(*catalog.Layout) error) (*catalog.Layout, catalog.Revision, error) {
	return s.modifyLayout(ctx, func(l *catalog.Layout) error {
		if err := l.Skip(version, nodes); err != nil || check == nil {
			return err
		}
		return check(l)
	})
}

func (s *Store) modifyLayout(ctx context.Context, change func(*catalog.Layout) error) (*catalog.Layout, catalog.Revision, error) {
	return modify(ctx, s, keyLayout, fault.New(fault.Conflict, "there is no layout yet"), change)
}

// PastLayouts returns the layout history, oldest first. If the stored history lacks the current
// layout, PastLayouts appends that layout with the given time.
func (v *View) PastLayouts(now time.Time) []catalog.PastLayout {
	h := catalog.History{Layouts: slices.Clone(valueOf(v.History).Layouts)}
	if v.Layout != nil && h.Note(v.Layout, now) != nil {
		return v.History.Layouts // the history is up to date
	}
	return h.Layouts
}

// NoteLayout adds the layout l to the history. It is idempotent.
func (s *Store) NoteLayout(ctx context.Context, l *catalog.Layout, now time.Time) (catalog.Revision, error) {
	return upsert(ctx, s, keyHistory, func(h *catalog.History) error { return h.Note(l, now) })
}

// TryLease acquires or renews the lease for the candidate c, if c.Consider decides to try. It
// reports whether c now holds the lease.
func (s *Store) TryLease(ctx context.Context, c *catalog.Candidate) (held bool, err error) {
	l, rev, err := load[catalog.Lease](ctx, s, keyLease)
	if err != nil {
		return false, err
	}
	next := c.Consider(time.Now(), l, rev)
	if next == nil {
		return false, nil
	}
	_, err = s.put(ctx, keyLease, next, rev)
	if fault.Is(err, fault.Conflict) {
		return false, nil // another process was faster
	}
	return err == nil, err
}

// ReleaseLease releases the lease if the candidate c holds it.
func (s *Store) ReleaseLease(ctx context.Context, c *catalog.Candidate) error {
	_, err := upsert(ctx, s, keyLease, func(l *catalog.Lease) error {
		if l.Holder != c.Holder {
			return catalog.ErrUnchanged
		}
		*l = catalog.Lease{Beat: l.Beat + 1}
		return nil
	})
	return err
}
