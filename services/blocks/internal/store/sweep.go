package store

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/patience"
)

// Sweeper finds the dead owners for which no deletion hint arrived, and queues them for the Collector.
type Sweeper struct {
	*storage
	gc     *Collector
	worker *work.Worker

	// window is when the sweep begins.
	window      func() work.Window
	cachedState kv.Seen[sweepState]
}

// Sweep verifies all owners that were not touched for a grace, and queues
// those that look dead, so that lost hints and crashed uploads leak nothing
// for ever. It goes on where an interrupted one stopped.
func (s *Sweeper) Sweep(ctx context.Context) error {
	after, begun, err := s.sweepState()
	if err != nil {
		return err
	}
	if after == (index.OwnerID{}) {
		begun = s.now()
	}

	for {
		if err := s.awaitRoom(ctx); err != nil {
			return err
		}

		began := time.Now()
		next, n, err := s.SweepAfter(ctx, after)
		if err != nil {
			return err
		}
		if err := s.saveSweep(ctx, next, begun); err != nil {
			return err
		}
		if after = next; after == (index.OwnerID{}) {
			s.worker.Progress("100 %%")
			return nil
		}

		s.worker.Progress("%s", Share(after[:]))
		if n > 0 {
			if err := s.worker.Rest(ctx, time.Since(began)); err != nil {
				return err
			}
		}
	}
}

// SweepAfter is a piece of a sweep: it looks at the owners that follow after (the
// zero id: from the first), and returns the last it saw, zero when there are no
// more, and how many it asked the metadata about.
func (s *Sweeper) SweepAfter(ctx context.Context, after index.OwnerID) (last index.OwnerID, asked int, err error) {
	owners, err := s.ripe(after)
	if err != nil || len(owners.seen) == 0 {
		return index.OwnerID{}, 0, err
	}

	asked = len(owners.old)
	ask := make([]blockapi.Owner, asked)
	dead := []index.OwnerID(nil)
	for i, o := range owners.old {
		ask[i] = o.Owner
	}

	for i, verdict := range s.gc.verify(ctx, ask) {
		if verdict == blockapi.Dead {
			dead = append(dead, index.IDOf(ask[i]))
		}
	}

	if ctx.Err() != nil {
		return after, 0, ctx.Err()
	}
	if len(dead) > 0 {
		if err := s.gc.suspect(ctx, dead, s.opts.Grace, true); err != nil {
			return after, 0, err
		}
	}
	return owners.seen[len(owners.seen)-1], asked, nil
}

// run sweeps whenever a sweep is due, until ctx ends.
func (s *Sweeper) run(ctx context.Context) error {
	return s.worker.Repeat(ctx, work.Schedule{Period: s.opts.SweepEvery, Poll: sweepCheck}, s.worker.Reporting(s.sweepIfDue))
}

func (s *Sweeper) sweepIfDue(ctx context.Context) error {
	if due, err := s.sweepDue(); err != nil || !due {
		return cmp.Or(err, work.ErrNotDue)
	}
	return s.Sweep(ctx)
}

// awaitRoom waits until the queue has room for what a piece of a sweep may find.
func (s *Sweeper) awaitRoom(ctx context.Context) error {
	for s.gc.queued.Load() > max(0, s.opts.QueueLimit-collectPage) && s.gc.queued.Load() > 0 {
		if err := patience.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
	return nil
}

// Share says for people how far a walk in the order of evenly spread keys has
// come that stands at key.
func Share(key []byte) string {
	var at [2]byte
	copy(at[:], key)
	return fmt.Sprintf("%.1f %%", float64(binary.BigEndian.Uint16(at[:]))/(1<<16)*100)
}

// page is a stretch of owners, and those of them that are old enough.
type page struct {
	seen []index.OwnerID
	old  []index.Owner
}

func (s *Sweeper) ripe(after index.OwnerID) (p page, err error) {
	err = s.index.View(func(r kv.Reader) error {
		p.seen, err = index.Owners(r, after, collectPage)
		for _, id := range p.seen {
			o, found, err := index.FindOwner(r, id)
			if err != nil {
				return err
			}
			if found && s.now() >= o.Touched+s.opts.Grace {
				p.old = append(p.old, o)
			}
		}
		return err
	})
	return p, err
}

// sweepState is the progress of the garbage collector's sweep over all manifests (owners). The
// field `after` is the last manifest that the running sweep has checked, or zero if no sweep is
// running. The field `begun` is the start time of the latest sweep.
type sweepState struct {
	after index.OwnerID
	begun time.Duration
}

func (s *Sweeper) sweepState() (after index.OwnerID, begun time.Duration, err error) {
	now, err := s.cachedState.Get(s.committer, func() (now sweepState, err error) {
		err = s.index.View(func(r kv.Reader) error {
			v, _, err := index.Mark(r, markCursor)
			copy(now.after[:], v)
			if err == nil {
				now.begun, err = timeMark(r, markBegun)
			}
			return err
		})
		return now, err
	})
	return now.after, now.begun, err
}

func (s *Sweeper) saveSweep(ctx context.Context, after index.OwnerID, begun time.Duration) error {
	return s.committer.Update(ctx, func(tx *kv.Tx) error {
		index.SetMark(tx, markCursor, after[:])
		index.SetMark(tx, markBegun, encodeTime(begun))
		return nil
	})
}

// sweepDue reports whether a sweep is under way or it is time for the next.
func (s *Sweeper) sweepDue() (bool, error) {
	after, begun, err := s.sweepState()
	return after != (index.OwnerID{}) || s.window().Due(time.Now(), s.now()-begun, s.opts.SweepEvery), err
}
