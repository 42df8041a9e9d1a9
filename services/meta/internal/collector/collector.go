// Package collector forgets old delete markers, and old promises on rows that
// were never written, so that a store does not grow for ever. The protocol asks
// that all replicas hold the same marker, in a ring at rest, before any of them
// may forget it: so the rows of a partition are collected by the first of its
// members, which asks the others, and only while all of them are there.
//
// Crash story: a Forget that reached some members and not others leaves low
// marks at those it reached, which keep everything older from coming back, and
// the marker at the others. Repair carries that to all again, as a marker with a
// new tag, and it is collected later. Nothing here is remembered.
package collector

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	// step is how many rows are looked at together.
	step = metaapi.MaxPeerRows
	// maxRestart is how often at least the list of old rows is walked from its
	// beginning: rows are passed over while a member is away, and a writer whose
	// clock is late adds to the part already passed.
	maxRestart = time.Hour
	// askTimeout is how long a member may take for a step.
	askTimeout = 5 * time.Second
)

// Collector is the worker.
type Collector struct {
	Table *table.Table
	Self  object.NodeID
	// Peer returns a node, Self included.
	Peer func(object.NodeID) metaapi.Peer
	// Ring returns the ring in force, nil when there is none.
	Ring func() *layout.Ring
	// Grace is how old a marker must be.
	Grace time.Duration
	// Now is the wall clock.
	Now func() time.Time
	// Work shows operators what the worker does.
	Work *work.Worker

	forgotten atomic.Int64
	absent    absence
}

// Forgotten is how many rows this node forgot on its own behest since the start.
func (c *Collector) Forgotten() int64 { return c.forgotten.Load() }

// interval is the time between two looks.
func (c *Collector) interval() time.Duration {
	return min(max(c.Grace/10, 100*time.Millisecond), time.Minute)
}

// Run works until ctx ends. What went wrong is noted and tried again.
func (c *Collector) Run(ctx context.Context) error {
	restart := min(max(c.Grace, time.Second), maxRestart)
	var at, ahead table.Cursor
	var future future
	began := simtime.Now()
	return c.Work.Every(ctx, c.interval(), func(ctx context.Context) error {
		if simtime.Since(began) > restart {
			at, ahead, began = nil, nil, simtime.Now()
			c.absent.startRound()
		}
		c.recheckAbsent(ctx)
		now := c.Now()
		next, err := c.sweep(ctx, at, span{before: now.Add(-c.Grace)})
		at = next
		if err == nil {
			ahead, err = c.sweepAhead(ctx, ahead, &future, now)
		}
		return err
	})
}

// future follows the rows without a value that are dated in the future: a clock was
// ahead when they were written, or later ones had to go above them. How old they
// are their tags do not say; but what was there a while ago is older than that.
type future struct {
	looked       time.Time // when newest was found
	newest, last time.Time // the newest row then, and the look before
}

// old returns the span of such rows that have been there for the grace.
func (f *future) old(t *table.Table, now time.Time, grace time.Duration) (span, error) {
	if f.looked.IsZero() || simtime.Since(f.looked) >= grace {
		newest, err := t.NewestVacant()
		if err != nil {
			return span{}, err
		}
		f.last, f.newest, f.looked = f.newest, newest, simtime.Now()
	}
	return span{from: now.Add(grace), before: f.last.Add(time.Microsecond)}, nil
}

// sweepAhead is sweep for rows that are dated in the future.
func (c *Collector) sweepAhead(ctx context.Context, at table.Cursor, f *future, now time.Time) (table.Cursor, error) {
	old, err := f.old(c.Table, now, c.Grace)
	if err != nil || !old.from.Before(old.before) {
		return nil, err
	}
	if at == nil {
		at = table.VacantFrom(old.from)
	}
	return c.sweep(ctx, at, old)
}

// sweep forgets what is old enough, from at on. Rows of partitions with a member that does not answer are passed over;
// the error is the last such member's.
func (c *Collector) sweep(ctx context.Context, at table.Cursor, old span) (table.Cursor, error) {
	away := map[object.NodeID]bool{}
	var last error
	for {
		ring := c.Ring()
		if ring == nil || ring.Joint() {
			return at, last
		}
		began := time.Now()
		keys, next, end, err := c.Table.Vacant(at, old.before, step)
		if err != nil {
			return at, err
		}
		c.absent.addRows(len(keys))
		for _, g := range group(ring, c.Self, keys) {
			if g.waitsFor(away) {
				continue
			}
			var gone *awayError
			switch err := c.collect(ctx, ring.Epoch, g, old); {
			case err == nil:
			case errors.As(err, &gone):
				away[gone.node] = true
				last = err
			default:
				return at, err
			}
		}
		if at = next; end || ctx.Err() != nil {
			return at, last
		}
		if err := c.Work.Rest(ctx, time.Since(began)); err != nil {
			return at, last
		}
	}
}

// collect forgets, of the rows of a group, those on which its members agree.
func (c *Collector) collect(ctx context.Context, epoch uint64, g batch, old span) error {
	own, err := c.Peer(c.Self).States(ctx, metaapi.StatesRequest{Epoch: epoch, Keys: g.keys})
	if err != nil || own.Old {
		return err // an epoch that has been left is as good as nothing to do
	}
	keys, states := candidates(g, c.Self, own.Rows, old)
	if len(keys) == 0 {
		return nil
	}
	held := [][]metaapi.RowState{states}
	for _, n := range g.set {
		if n == c.Self {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, askTimeout)
		reply, err := c.Peer(n).States(ctx, metaapi.StatesRequest{Epoch: epoch, Keys: keys})
		cancel()
		if err != nil || reply.Old {
			c.absent.recordFailure(n, err)
			return away(n, err)
		}
		c.absent.recordAnswer(n)
		held = append(held, reply.Rows)
	}
	rows := agreed(keys, held, old.before)
	if len(rows) == 0 {
		return nil
	}
	return c.forget(ctx, g.set, metaapi.ForgetRequest{Epoch: epoch, Rows: rows})
}

// forget tells all members at once.
func (c *Collector) forget(ctx context.Context, set layout.ReplicaSet, q metaapi.ForgetRequest) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	errs := make([]error, len(set))
	var telling sync.WaitGroup
	for i, n := range set {
		telling.Go(func() {
			reply, err := c.Peer(n).Forget(ctx, q)
			if err != nil || reply.Old {
				errs[i] = away(n, err)
			}
			if n == c.Self {
				c.forgotten.Add(int64(count(reply.Done)))
			}
		})
	}
	telling.Wait()
	return cmp.Or(errs...)
}

func count(done []bool) (n int) {
	for _, d := range done {
		if d {
			n++
		}
	}
	return n
}

// away says that a member gave no answer, or is in another epoch already.
func away(n object.NodeID, err error) error {
	if err == nil {
		err = fault.New(fault.Unavailable, "it is in another epoch")
	}
	return &awayError{n, err}
}
