// Package gc drops the references of dead owners from the block index, and holds back implausible
// deletions.
package gc

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/iolock"
	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/requests"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	// hintQueue is how many hints wait in memory; more are lost to the sweep.
	hintQueue = 8192
	// hintsAtOnce is how many of them are queued together at most.
	hintsAtOnce = 512
	// CollectPage is how many owners are looked at in one go: the metadata is asked
	// about all of them at once.
	CollectPage = 512
	// settling is how many owners are dropped, or queued again, at the same time.
	settling = 64
	// verifyTimeout bounds one question.
	verifyTimeout = 30 * time.Second
	// maxCollect is the longest pause between two passes over the queue.
	maxCollect = 5 * time.Second
	// MaxBackoff bounds the wait after a question without an answer.
	MaxBackoff = 24 * time.Hour
)

// The sweep's marks in the index.
const (
	markCursor = "sweep.cursor" // last owner seen by the sweep under way, or zeros
	markBegun  = "sweep.begun"  // when the last sweep began
)

// Collector finds dead owners and drops what they leave. Nothing is deleted on
// a hint: an owner goes when, at least a grace after it was last touched and
// another after it was first suspected, the verifier says that it is dead. Where
// nobody told of that, not too many may go: see DeletionGuard.
//
// An owner that is settled was not only replaced: whoever wrote it is known to have
// ended. Then nothing but reads may still need its blocks, and those that last say
// so (package blockapi), so a shorter grace is enough.
//
// An owner that is touched between the verdict and the drop survives: it can
// only be verified when its time is older than a grace, so a touch writes a new
// time, and the drop, on the same committer, demands the old one.
type Collector struct {
	storage *storage.State
	guard   *DeletionGuard
	stager  *requests.Stager
	worker  *work.Worker

	hints          chan blockapi.Released
	queued         atomic.Int64
	cachedNonEmpty kv.Seen[bool]
	activity       activity
	held           heldOwners

	// checking serializes passes over the queue; it guards from, before which
	// the queue is known to be empty.
	checking iolock.Mutex
	from     time.Duration
}

// NewCollector returns the Collector of a store.
func NewCollector(st *storage.State, guard *DeletionGuard, stager *requests.Stager) *Collector {
	return &Collector{storage: st, guard: guard, stager: stager, hints: make(chan blockapi.Released, hintQueue)}
}

// Load reads the queue and the state of the sweep from the index.
func (c *Collector) Load(r kv.Reader) error {
	c.activity.init(c.storage.Now(), min(c.storage.Options.Settled, blockapi.ReadingTime))

	cursor, _, err := index.Mark(r, markCursor)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(cursor, func(b byte) bool { return b != 0 }) {
		c.guard.sweepRuns()
	}

	return index.EachQueued(r, func(id index.OwnerID, unexplained bool) {
		c.queued.Add(1)
		c.guard.add(id, unexplained)
	})
}

// Register adds the collector's worker to a set.
func (c *Collector) Register(set *work.Set) (err error) {
	c.worker, err = set.Worker(work.WorkerOptions{Name: "collect", Queue: c.Queued})
	return err
}

// Start takes hints and collects garbage until g stops.
func (c *Collector) Start(g *lifecycle.Group) {
	g.Go("hints", c.takeHints)
	c.worker.Go(g, func(ctx context.Context) error {
		return c.worker.Every(ctx, min(c.storage.Options.Grace/10, maxCollect), c.Collect)
	})
}

// Queued returns the number of owners that wait to be verified.
func (c *Collector) Queued() int64 { return c.queued.Load() }

// RecordWrite records that a version is being written.
func (c *Collector) RecordWrite(v object.VersionID) { c.activity.recordWrite(v, c.storage.Now()) }

// RecordReads records that versions are being read.
func (c *Collector) RecordReads(versions []object.VersionID) {
	c.activity.recordReads(versions, c.storage.Now())
}

// Release takes a deletion hint without waiting.
func (c *Collector) Release(r blockapi.Released) {
	if r.Manifest.IsZero() { // not only a part of an upload
		c.activity.endWrite(r.Version)
	}

	select {
	case c.hints <- r:
	default:
		c.storage.Counters.HintsLost.Add(1)
	}
}

// takeHints queues what hints mean until ctx ends.
func (c *Collector) takeHints(ctx context.Context) error {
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
		if err := c.SuspectReleased(ctx, hints...); err != nil && ctx.Err() == nil {
			c.storage.Counters.HintsLost.Add(int64(len(hints)))
			c.storage.Options.Log.LogAttrs(ctx, slog.LevelWarn, "hints were lost", slog.Int("hints", len(hints)), slog.Any("error", err))
		}
	}
}

// SuspectReleased queues the owners that hints mean: many in one commit.
func (c *Collector) SuspectReleased(ctx context.Context, hints ...blockapi.Released) error {
	c.stager.CloseReleased(ctx, hints)
	var settled, others []index.OwnerID
	flush := func(least int) error {
		if len(settled)+len(others) < least {
			return nil
		}
		c.activity.markSettled(settled)
		err := errors.Join(
			c.suspect(ctx, settled, c.storage.Options.Settled, false),
			c.suspect(ctx, others, c.storage.Options.Grace, false))
		settled, others = settled[:0], others[:0]
		return err
	}
	for _, r := range hints {
		var after index.OwnerID
		for {
			var owners []index.OwnerID
			err := c.storage.Index.View(func(rd kv.Reader) (err error) {
				owners, err = index.OwnersReleased(rd, r, after, CollectPage)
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
			if err := flush(CollectPage); err != nil {
				return err
			}
			after = owners[len(owners)-1]
			if len(owners) < CollectPage {
				break
			}
		}
	}
	return flush(1)
}

// suspect queues owners for verification after a wait. unexplained says that nobody
// told that they are gone.
func (c *Collector) suspect(ctx context.Context, owners []index.OwnerID, wait time.Duration, unexplained bool) error {
	if room := max(0, c.storage.Options.QueueLimit-c.queued.Load()); int64(len(owners)) > room {
		if !unexplained {
			c.storage.Counters.HintsLost.Add(int64(len(owners)) - room)
		}
		owners = owners[:room] // the sweep finds the others again
	}
	if len(owners) == 0 {
		return nil
	}

	// The guard must know an entry before Collect can see it.
	for _, o := range owners {
		c.guard.add(o, unexplained)
	}
	err := c.storage.Committer.Update(ctx, func(tx *kv.Tx) error {
		for _, o := range owners {
			index.Enqueue(tx, index.Queued{Due: c.storage.Now() + wait, Owner: o, Unexplained: unexplained})
		}
		return nil
	})
	if err != nil {
		for _, o := range owners {
			c.guard.remove(o) // or else sweeps would skip it
		}
		return err
	}

	c.queued.Add(int64(len(owners)))
	return nil
}

// Collect verifies every owner whose time in the queue has come and drops the
// dead ones.
func (c *Collector) Collect(ctx context.Context) error {
	c.checking.Lock()
	defer c.checking.Unlock()
	if some, err := c.hasQueued(); err != nil || !some {
		return err
	}
	for ctx.Err() == nil {
		var queue []index.Queued
		err := c.storage.Index.View(func(r kv.Reader) (err error) {
			queue, err = index.Due(r, c.from, c.storage.Now(), CollectPage)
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

// hasQueued reports whether the garbage collector's queue holds any manifest, even one that is not
// due yet. The caller holds the mutex c.checking.
func (c *Collector) hasQueued() (some bool, err error) {
	return c.cachedNonEmpty.Get(c.storage.Committer, func() (bool, error) {
		err = c.storage.Index.View(func(r kv.Reader) error {
			first, err := index.Due(r, c.from, math.MaxInt64, 1)
			some = len(first) > 0
			return err
		})
		return some, err
	})
}

// check settles entries of the queue: their owners are dropped, cleared, or queued again.
func (c *Collector) check(ctx context.Context, queue []index.Queued) error {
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
		grace := c.storage.Options.Grace
		if c.activity.isSettled(e.Owner) {
			grace = c.storage.Options.Settled
		}
		if at := max(o.Touched+grace, c.activity.readUntil(o.Version)); c.storage.Now() < at {
			g.Go(func() error { return c.requeue(ctx, e, at, e.Tries) })
			continue
		}
		ask, ripe, found = append(ask, o.Owner), append(ripe, e), append(found, o)
	}
	provisional := c.storage.Options.LossRecorded() // before the verdicts, because the loss may end meanwhile
	// During a loss, only a hint lets the verifier free a version, so a repeated check must mention it too.
	released := !slices.ContainsFunc(ripe, func(e index.Queued) bool { return e.Unexplained || e.Tries > 0 && !provisional })
	for i, verdict := range c.verify(ctx, ask, released) {
		e := ripe[i]
		if provisional && verdict == blockapi.Alive && !e.Unexplained {
			// Keep the hint, or a sweep after the recovery would count the owner as unexplained.
			g.Go(func() error {
				return errors.Join(c.held.count(c.storage, e.Owner), c.requeue(ctx, e, c.storage.Now()+c.storage.Options.Grace, e.Tries))
			})
			continue
		}
		g.Go(func() error { return c.settle(ctx, e, found[i], verdict) })
	}
	return g.Wait()
}

// settle does what follows from a verdict.
func (c *Collector) settle(ctx context.Context, e index.Queued, o index.Owner, verdict blockapi.Verdict) error {
	if c.storage.Options.Damaged() { // others may refer to the same blocks
		verdict = blockapi.Unknown
	}
	if verdict == blockapi.Dead && e.Unexplained {
		if held, err := c.guard.keepsUnexplained(); err != nil {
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
	wait := patience.BackoffDelay(c.storage.Options.Grace, MaxBackoff, int(min(e.Tries, 16)))
	return c.requeue(ctx, e, c.storage.Now()+wait, e.Tries+1)
}

func (c *Collector) owner(id index.OwnerID) (o index.Owner, found bool, err error) {
	err = c.storage.Index.View(func(r kv.Reader) error {
		o, found, err = index.FindOwner(r, id)
		return err
	})
	return o, found, err
}

// verify asks about owners, all at once; no answer is Unknown. released says that each of them
// has a hint, and is probably dead.
func (c *Collector) verify(ctx context.Context, owners []blockapi.Owner, released bool) []blockapi.Verdict {
	verdicts := make([]blockapi.Verdict, len(owners))
	if c.storage.Options.Verifier == nil || len(owners) == 0 {
		return verdicts
	}
	ctx, cancel := context.WithTimeout(ctx, verifyTimeout)
	defer cancel()
	c.storage.Counters.Verified.Add(int64(len(owners)))
	verify := c.storage.Options.Verifier.VerifyMany
	if v, ok := c.storage.Options.Verifier.(blockapi.ReleaseVerifier); ok && released {
		verify = v.VerifyReleased
	}
	for i, j := range verify(ctx, owners) {
		if j.Err != nil || j.Verdict != blockapi.Alive && j.Verdict != blockapi.Dead {
			c.storage.Counters.Unknown.Add(1)
			c.storage.Options.Log.LogAttrs(ctx, slog.LevelDebug, "an owner could not be verified", slog.Any("error", j.Err))
			continue
		}
		verdicts[i] = j.Verdict
	}
	return verdicts
}

// drop takes all references of a dead owner away, page by page. The owner and its entry in the
// queue go with the last of them.
func (c *Collector) drop(ctx context.Context, e index.Queued, o index.Owner) error {
	return c.stager.WithoutDelayedReferences(ctx, func() error { return c.dropPages(ctx, e, o) })
}

func (c *Collector) dropPages(ctx context.Context, e index.Queued, o index.Owner) error {
	for {
		hashes, err := c.blocks(e.Owner)
		if err != nil {
			return err
		}
		var kept bool
		last := len(hashes) < index.MaxDrop // whoever adds one meanwhile touches the owner
		err = c.storage.Committer.Update(ctx, func(tx *kv.Tx) (err error) {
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
			return c.requeue(ctx, e, c.storage.Now()+c.storage.Options.Grace, e.Tries)
		case last:
			c.storage.Counters.OwnersDropped.Add(1)
			c.dequeued(e)
			return nil
		}
	}
}

func (c *Collector) blocks(o index.OwnerID) (hashes []object.Hash, err error) {
	err = c.storage.Index.View(func(r kv.Reader) error {
		hashes, err = index.BlocksOf(r, o, index.MaxDrop)
		return err
	})
	return hashes, err
}

func (c *Collector) dequeue(ctx context.Context, e index.Queued) error {
	err := c.storage.Committer.Update(ctx, func(tx *kv.Tx) error {
		index.Dequeue(tx, e)
		return nil
	})
	if err == nil {
		c.dequeued(e)
	}
	return err
}

// dequeued notes that an entry of the queue has gone.
func (c *Collector) dequeued(e index.Queued) {
	c.queued.Add(-1)
	c.activity.forget(e.Owner)
	c.guard.forget(e.Owner)
	c.held.remove(e.Owner)
}

func (c *Collector) requeue(ctx context.Context, e index.Queued, due time.Duration, tries uint32) error {
	return c.storage.Committer.Update(ctx, func(tx *kv.Tx) error {
		index.Dequeue(tx, e)
		index.Enqueue(tx, index.Queued{Due: due, Owner: e.Owner, Tries: tries, Unexplained: e.Unexplained})
		return nil
	})
}

// ForgetOwners drops the records of owners that refer to nothing here any
// more. One that may be touched without a new time is left to the sweep.
func (c *Collector) ForgetOwners(ctx context.Context, owners []blockapi.Owner) error {
	for _, o := range owners {
		id := index.IDOf(o)
		known, found, err := c.owner(id)
		if err != nil {
			return err
		}
		left, err := c.blocks(id)
		if err != nil {
			return err
		}
		if !found || len(left) > 0 || c.storage.Now()-known.Touched < c.storage.Options.Grace/10 {
			continue
		}
		err = c.storage.Committer.Update(ctx, func(tx *kv.Tx) error {
			_, err := index.ForgetOwner(tx, id, known.Touched)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Written reports whether somebody writes a version, or did a moment ago: its blocks may
// be needed although nothing refers to them yet.
func (c *Collector) Written(v object.VersionID) bool {
	return c.activity.beingWritten(v, c.storage.Now())
}

// HeldBytes returns the size of the blocks that only an open loss keeps. It omits shared blocks.
func (c *Collector) HeldBytes() int64 { return c.held.totalBytes() }
