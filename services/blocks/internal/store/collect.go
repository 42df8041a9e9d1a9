package store

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/wire/patience"
)

const (
	// hintQueue is how many hints wait in memory; more are lost to the sweep.
	hintQueue = 8192
	// hintsAtOnce is how many of them are queued together at most.
	hintsAtOnce = 512
	// collectPage is how many owners are looked at in one go: the metadata is asked
	// about all of them at once.
	collectPage = 512
	// settling is how many owners are dropped, or queued again, at the same time.
	settling = 64
	// verifyTimeout bounds one question.
	verifyTimeout = 30 * time.Second
	// maxBackoff bounds the wait after a question without an answer.
	maxBackoff = 24 * time.Hour
)

// The marks kept in the index.
const (
	markClaimed = "segments"     // the segments beside it belong to this index
	markClock   = "clock"        // the node's age
	markCursor  = "sweep.cursor" // last owner seen by the sweep under way, or zeros
	markBegun   = "sweep.begun"  // when the last sweep began
)

// collector finds dead owners and drops what they leave. Nothing is deleted on
// a hint: an owner goes when, at least a grace after it was last touched and
// another after it was first suspected, the verifier says that it is dead. Where
// nobody told of that, not too many may go: see unexplained.
//
// An owner that is settled was not only replaced: whoever wrote it is known to have
// ended. Then nothing but reads may still need its blocks, and those that last say
// so (package blockapi), so a shorter grace is enough.
//
// An owner that is touched between the verdict and the drop survives: it can
// only be verified when its time is older than a grace, so a touch writes a new
// time, and the drop, on the same committer, demands the old one.
type collector struct {
	store       *Store
	hints       chan blockapi.Released
	queued      atomic.Int64
	unexplained unexplained
	activity    activity

	// checking serializes passes over the queue; it guards from, before which
	// the queue is known to be empty.
	checking sync.Mutex
	from     time.Duration
}

func newCollector(s *Store, r kv.Reader) (*collector, error) {
	c := &collector{store: s, hints: make(chan blockapi.Released, hintQueue)}
	c.activity.init(s.now(), min(s.opts.Settled, blockapi.ReadingTime))
	c.unexplained.store = s
	n, without, err := index.QueueLen(r)
	c.queued.Store(n)
	c.unexplained.queued.Store(without)
	return c, err
}

// hint takes a hint without waiting.
func (c *collector) hint(r blockapi.Released) {
	select {
	case c.hints <- r:
	default:
		c.store.counters.HintsLost.Add(1)
	}
}

// takeHints queues what hints mean until ctx ends.
func (c *collector) takeHints(ctx context.Context) error {
	for {
		var hints []blockapi.Released
		select {
		case <-ctx.Done():
			return nil
		case r := <-c.hints:
			hints = append(hints, r)
		}
		for more := true; more && len(hints) < hintsAtOnce; {
			select {
			case r := <-c.hints:
				hints = append(hints, r)
			default:
				more = false
			}
		}
		if err := c.suspectReleased(ctx, hints...); err != nil && ctx.Err() == nil {
			c.store.counters.HintsLost.Add(int64(len(hints)))
			c.store.opts.Log.LogAttrs(ctx, slog.LevelWarn, "hints were lost", slog.Int("hints", len(hints)), slog.Any("error", err))
		}
	}
}

// suspectReleased queues the owners that hints mean: many in one commit.
func (c *collector) suspectReleased(ctx context.Context, hints ...blockapi.Released) error {
	c.store.closeAbandoned(ctx, func(o blockapi.Owner, _ *upload) bool {
		return slices.ContainsFunc(hints, func(r blockapi.Released) bool { return r.Version == o.Version })
	})
	var settled, others []index.OwnerID
	flush := func(least int) error {
		if len(settled)+len(others) < least {
			return nil
		}
		c.activity.markSettled(settled)
		err := errors.Join(
			c.suspect(ctx, settled, c.store.opts.Settled, false),
			c.suspect(ctx, others, c.store.opts.Grace, false))
		settled, others = settled[:0], others[:0]
		return err
	}
	for _, r := range hints {
		var after index.OwnerID
		for {
			var owners []index.OwnerID
			err := c.store.index.View(func(rd kv.Reader) (err error) {
				owners, err = index.OwnersReleased(rd, r, after, collectPage)
				return err
			})
			if err != nil {
				return err
			}
			if len(owners) == 0 {
				break
			}
			if r.Settled {
				settled = append(settled, owners...)
			} else {
				others = append(others, owners...)
			}
			if err := flush(collectPage); err != nil {
				return err
			}
			if after = owners[len(owners)-1]; len(owners) < collectPage {
				break
			}
		}
	}
	return flush(1)
}

// suspect queues owners for verification after a wait. unexplained says that nobody
// told that they are gone.
func (c *collector) suspect(ctx context.Context, owners []index.OwnerID, wait time.Duration, unexplained bool) error {
	s := c.store
	if room := max(0, s.opts.QueueLimit-c.queued.Load()); int64(len(owners)) > room {
		s.counters.HintsLost.Add(int64(len(owners)) - room)
		owners = owners[:room] // the sweep finds the others again
	}
	if len(owners) == 0 {
		return nil
	}
	err := s.committer.Update(ctx, func(tx *kv.Tx) error {
		for _, o := range owners {
			index.Enqueue(tx, index.Queued{Due: s.now() + wait, Owner: o, Unexplained: unexplained})
		}
		return nil
	})
	if err == nil {
		c.queued.Add(int64(len(owners)))
	}
	if err == nil && unexplained {
		c.unexplained.queued.Add(int64(len(owners)))
	}
	return err
}

// Collect verifies every owner whose time in the queue has come and drops the
// dead ones.
func (s *Store) Collect(ctx context.Context) error {
	c := s.gc
	c.checking.Lock()
	defer c.checking.Unlock()
	if some, err := c.hasQueued(); err != nil || !some {
		return err
	}
	for ctx.Err() == nil {
		var queue []index.Queued
		err := s.index.View(func(r kv.Reader) (err error) {
			queue, err = index.Due(r, c.from, s.now(), collectPage)
			return err
		})
		if err != nil || len(queue) == 0 {
			return err
		}
		if err := c.check(ctx, queue); err != nil {
			return err
		}
		c.from = queue[len(queue)-1].Due
	}
	return ctx.Err()
}

// check settles entries of the queue: their owners are dropped, cleared, or queued again.
func (c *collector) check(ctx context.Context, queue []index.Queued) error {
	s := c.store
	var g errgroup.Group
	g.SetLimit(settling)
	var ask []blockapi.Owner
	var ripe []index.Queued
	var found []index.Owner
	for _, e := range queue {
		o, some, err := c.owner(e.Owner)
		if err != nil {
			return errors.Join(err, g.Wait())
		}
		if !some {
			g.Go(func() error { return c.dequeue(ctx, e) })
			continue
		}
		grace := s.opts.Grace
		if c.activity.isSettled(e.Owner) {
			grace = s.opts.Settled
		}
		if at := max(o.Touched+grace, c.activity.readUntil(o.Version)); s.now() < at {
			g.Go(func() error { return c.requeue(ctx, e, at, e.Tries) })
			continue
		}
		ask, ripe, found = append(ask, o.Owner), append(ripe, e), append(found, o)
	}
	for i, verdict := range c.verify(ctx, ask) {
		g.Go(func() error { return c.settle(ctx, ripe[i], found[i], verdict) })
	}
	return g.Wait()
}

// settle does what follows from a verdict.
func (c *collector) settle(ctx context.Context, e index.Queued, o index.Owner, verdict blockapi.Verdict) error {
	s := c.store
	if s.opts.Damaged() { // others may refer to the same blocks
		verdict = blockapi.Unknown
	}
	if verdict == blockapi.Dead && e.Unexplained {
		if held, err := c.unexplained.withheld(); err != nil {
			return err
		} else if held {
			verdict = blockapi.Unknown
		}
	}
	switch verdict {
	case blockapi.Alive:
		return c.dequeue(ctx, e)
	case blockapi.Dead:
		return c.drop(ctx, e, o)
	}
	wait := patience.BackoffDelay(s.opts.Grace, maxBackoff, int(min(e.Tries, 16)))
	return c.requeue(ctx, e, s.now()+wait, e.Tries+1)
}

func (c *collector) owner(id index.OwnerID) (o index.Owner, found bool, err error) {
	err = c.store.index.View(func(r kv.Reader) error {
		o, found, err = index.FindOwner(r, id)
		return err
	})
	return o, found, err
}

// verify asks about owners, all at once; no answer is Unknown.
func (c *collector) verify(ctx context.Context, owners []blockapi.Owner) []blockapi.Verdict {
	s := c.store
	verdicts := make([]blockapi.Verdict, len(owners))
	if s.opts.Verifier == nil || len(owners) == 0 {
		return verdicts
	}
	ctx, cancel := context.WithTimeout(ctx, verifyTimeout)
	defer cancel()
	s.counters.Verified.Add(int64(len(owners)))
	for i, j := range s.opts.Verifier.VerifyMany(ctx, owners) {
		if j.Err != nil || j.Verdict != blockapi.Alive && j.Verdict != blockapi.Dead {
			s.counters.Unknown.Add(1)
			s.opts.Log.LogAttrs(ctx, slog.LevelDebug, "an owner could not be verified", slog.Any("error", j.Err))
			continue
		}
		verdicts[i] = j.Verdict
	}
	return verdicts
}

// drop takes all references of a dead owner away, page by page. The owner and its entry in the
// queue go with the last of them.
func (c *collector) drop(ctx context.Context, e index.Queued, o index.Owner) error {
	s := c.store
	for {
		hashes, err := c.blocks(e.Owner)
		if err != nil {
			return err
		}
		var kept bool
		last := len(hashes) < index.MaxDrop // whoever adds one meanwhile touches the owner
		err = s.committer.Update(ctx, func(tx *kv.Tx) (err error) {
			if kept, err = index.DropRefs(tx, e.Owner, o.Touched, hashes); err != nil || kept || !last {
				return err
			}
			index.Dequeue(tx, e)
			_, err = index.ForgetOwner(tx, e.Owner, o.Touched)
			return err
		})
		switch {
		case err != nil:
			return err
		case kept:
			return c.requeue(ctx, e, s.now()+s.opts.Grace, e.Tries)
		case last:
			s.counters.OwnersDropped.Add(1)
			c.dequeued(e)
			return nil
		}
	}
}

func (c *collector) blocks(o index.OwnerID) (hashes []hash, err error) {
	err = c.store.index.View(func(r kv.Reader) error {
		hashes, err = index.BlocksOf(r, o, index.MaxDrop)
		return err
	})
	return hashes, err
}

func (c *collector) dequeue(ctx context.Context, e index.Queued) error {
	err := c.store.committer.Update(ctx, func(tx *kv.Tx) error {
		index.Dequeue(tx, e)
		return nil
	})
	if err == nil {
		c.dequeued(e)
	}
	return err
}

// dequeued notes that an entry of the queue has gone.
func (c *collector) dequeued(e index.Queued) {
	c.queued.Add(-1)
	c.activity.forget(e.Owner)
	if e.Unexplained {
		c.unexplained.queued.Add(-1)
	}
}

func (c *collector) requeue(ctx context.Context, e index.Queued, due time.Duration, tries uint32) error {
	return c.store.committer.Update(ctx, func(tx *kv.Tx) error {
		index.Dequeue(tx, e)
		index.Enqueue(tx, index.Queued{Due: due, Owner: e.Owner, Tries: tries, Unexplained: e.Unexplained})
		return nil
	})
}

// Sweep verifies all owners that were not touched for a grace, and queues
// those that look dead, so that lost hints and crashed uploads leak nothing
// for ever. It goes on where an interrupted one stopped.
func (s *Store) Sweep(ctx context.Context) error {
	after, begun, err := s.gc.sweepState()
	if err != nil {
		return err
	}
	if after == (index.OwnerID{}) {
		begun = s.now()
	}
	for {
		if err := s.gc.awaitRoom(ctx); err != nil {
			return err
		}
		began := time.Now()
		next, n, err := s.SweepAfter(ctx, after)
		if err != nil {
			return err
		}
		if err := s.gc.saveSweep(ctx, next, begun); err != nil {
			return err
		}
		if after = next; after == (index.OwnerID{}) {
			s.workers.sweep.Progress("100 %%")
			return nil
		}
		s.workers.sweep.Progress("%s", Share(after[:]))
		if n > 0 {
			if err := s.workers.sweep.Rest(ctx, time.Since(began)); err != nil {
				return err
			}
		}
	}
}

// awaitRoom waits until the queue has room for what a piece of a sweep may find.
func (c *collector) awaitRoom(ctx context.Context) error {
	for c.queued.Load() > max(0, c.store.opts.QueueLimit-collectPage) && c.queued.Load() > 0 {
		if err := patience.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
	return nil
}

// SweepAfter is a piece of a sweep: it looks at the owners that follow after (the
// zero id: from the first), and returns the last it saw, zero when there are no
// more, and how many it asked the metadata about.
func (s *Store) SweepAfter(ctx context.Context, after index.OwnerID) (last index.OwnerID, asked int, err error) {
	owners, err := s.gc.ripe(after)
	if err != nil || len(owners.seen) == 0 {
		return index.OwnerID{}, 0, err
	}
	asked = len(owners.old)
	ask, dead := make([]blockapi.Owner, asked), []index.OwnerID(nil)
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

func (c *collector) ripe(after index.OwnerID) (p page, err error) {
	s := c.store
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

func (c *collector) sweepState() (after index.OwnerID, begun time.Duration, err error) {
	now, err := c.store.cached.sweep.Get(c.store.committer, func() (now sweepState, err error) {
		err = c.store.index.View(func(r kv.Reader) error {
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

func (c *collector) saveSweep(ctx context.Context, after index.OwnerID, begun time.Duration) error {
	return c.store.committer.Update(ctx, func(tx *kv.Tx) error {
		index.SetMark(tx, markCursor, after[:])
		index.SetMark(tx, markBegun, encodeTime(begun))
		return nil
	})
}

// sweepDue reports whether a sweep is under way or it is time for the next.
func (c *collector) sweepDue() (bool, error) {
	after, begun, err := c.sweepState()
	return after != (index.OwnerID{}) || c.store.window().Due(time.Now(), c.store.now()-begun, c.store.opts.SweepEvery), err
}
