package resync

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	// markCursor is the partition that was compared last.
	markCursor = "repair.cursor"
	// pageBytes bounds a page of the listing of what differs.
	pageBytes = 128 << 10
	// The wait after a round in which a member did not answer, doubled each time: when a
	// cluster starts, it is about to.
	minRoundRetry, maxRoundRetry = 5 * time.Second, time.Minute
	// keepEvery is how often a round queues what it has found and notes how far it is:
	// each time waits for the disk.
	keepEvery = time.Second
	// A node that missed writes begins to look for them within spread: several writers
	// tell it, and others may have been away with it.
	spread = time.Second
	// crowded is how many wanted blocks keep the comparison from adding more.
	crowded = 100_000
)

// Comparer finds what other members of this node's partitions have and it has
// not. Safe for concurrent use.
type Comparer struct {
	*Worker
	// Rounds counts those that reached every member, Found blocks queued.
	Rounds, Found atomic.Int64
	// Current is set if a round has reached every member since the node started or last missed writes.
	Current atomic.Bool
	wake    chan struct{}
	work    *work.Worker
	agreed  agreements // owned by run
}

// NewComparer returns a Comparer; Start makes it work. Errors: those of Work.
func NewComparer(w *Worker) (*Comparer, error) {
	c := &Comparer{Worker: w, wake: make(chan struct{}, 1)}
	var err error
	c.work, err = w.Work.Worker(work.WorkerOptions{Name: "compare", Tranquility: "1"})
	return c, err
}

// Start runs the comparer as a part of g once ready is closed.
func (c *Comparer) Start(g *lifecycle.Group, ready <-chan struct{}) {
	c.work.Go(g, after(ready, c.run))
}

// Now makes the next round begin at once.
func (c *Comparer) Now() { patience.Wake(c.wake) }

// run compares everything at the start, after each change of the layout, when
// writers say that they went on without this node, and every Interval, until ctx
// ends.
func (c *Comparer) run(ctx context.Context) error {
	var changed <-chan struct{}
	var began time.Time
	when := work.Schedule{Period: c.Interval, Prompt: true, Retry: minRoundRetry, MaxRetry: maxRoundRetry}
	when.Wait = func(ctx context.Context, pause time.Duration) {
		c.await(ctx, changed, min(pause, c.Interval), time.Now().Add(time.Since(began)))
	}
	return c.work.Repeat(ctx, when, c.work.Reporting(func(ctx context.Context) error {
		changed = c.Changed() // before the round looks
		began = time.Now()
		err := c.Round(ctx)
		return fault.Wrap(fault.KindOf(err), err, "not all replicas could be compared")
	}))
}

// await returns when the next round is due: after wait at the latest, and not before
// rested if its reason is that the node missed writes. So one that comes and goes has
// time for requests.
func (c *Comparer) await(ctx context.Context, changed <-chan struct{}, wait time.Duration, rested time.Time) {
	due := time.NewTimer(wait)
	defer due.Stop()
	var soon <-chan time.Time
	for {
		select {
		case <-c.Store.Resync.MissedSome():
			if c.Current.Store(false); soon == nil {
				soon = time.After(max(time.Until(rested), 0) + rand.N(spread))
			}
			continue
		case <-soon:
		case <-ctx.Done():
		case <-changed:
		case <-c.wake:
		case <-due.C:
			if soon == nil {
				return
			}
		}
		c.agreed.forget()
		return
	}
}

// Round compares the node's partitions once with each other member. While nothing differs,
// that takes at most one question for each member (see agreements), and no disk.
// An error says that a member could
// not be asked; the others were.
func (c *Comparer) Round(ctx context.Context) error {
	ring := c.Ring()
	if ring == nil || len(ring.Assign) == 0 {
		return nil
	}
	done, all, err := c.compareSums(ctx, ring)
	if err == nil && !all {
		err = c.comparePartitions(ctx, ring, done)
	}
	if errors.Is(err, errOvertaken) {
		return nil // the change of the layout begins another round
	}
	for _, failure := range done {
		err = errors.Join(err, failure)
	}
	if err == nil {
		c.Rounds.Add(1)
		c.Current.Store(true)
	}
	return err
}

// errOvertaken ends a round whose ring is no longer in force.
var errOvertaken = errors.New("the layout has changed")

// outcomes are the members that a round is through with, each with its error if it could
// not be asked.
type outcomes map[object.NodeID]error

// compareSums asks each member for one digest of all partitions that it shares with this node.
// all reports that no member is left to be compared in detail.
func (c *Comparer) compareSums(ctx context.Context, ring *layout.Ring) (done outcomes, all bool, err error) {
	done = outcomes{}
	if ring.Bits < blockapi.LeastSetBits {
		return done, false, nil
	}
	var differ []object.NodeID
	peers := shared(ring, c.Self)
	c.agreed.beginRound(ring, peers, c.Store.Peer.DetailedComparisons())
	for with, partitions := range peers {
		n, began := with.node, time.Now()
		mine, err := c.Store.Peer.Sum(ctx, partitions)
		if err != nil {
			return nil, false, err
		}
		if c.agreed.holds(with, mine) {
			if _, asked := done[n]; !asked {
				done[n] = nil
			}
			continue
		}

		theirs, err := c.Network.At(n).Sum(ctx, partitions)
		if err == nil && !c.agreed.record(with, mine, theirs) {
			differ = append(differ, n)
		}
		done[n] = cmp.Or(done[n], err)
		if err := c.work.Rest(ctx, time.Since(began)); err != nil {
			return nil, false, err
		}
	}
	for _, n := range differ {
		delete(done, n)
	}
	return done, len(differ) == 0, nil
}

// comparePartitions compares each partition with the members that are not done, beginning
// after the one that was compared last. It rests after each question, and adds to done the
// members that could not be asked.
func (c *Comparer) comparePartitions(ctx context.Context, ring *layout.Ring, done outcomes) error {
	v, err := c.Store.Mark(markCursor)
	if err != nil {
		return err
	}
	start := 0
	if len(v) == 2 {
		start = int(binary.BigEndian.Uint16(v)) + 1
	}
	f := &finds{queued: time.Now()}
	last := layout.Partition(start)
	for i, together := 0, 1; i < ring.Partitions(); i += together {
		p := layout.Partition((start + i) % ring.Partitions())
		peers, member := others(ring, p, c.Self)
		// The mover fills a new replica much faster, and the end of the change begins another round.
		if together = 1; !member || ring.StandsBy(p, c.Self) || !ring.Sets(p)[0].Has(c.Self) || ring.WitnessOf(p) == c.Self {
			continue
		}
		together = min(alike(ring, p, c.Self), ring.Partitions()-i)
		end := p + layout.Partition(together-1)
		began := time.Now()
		for _, n := range peers {
			if _, is := done[n]; is {
				continue
			}
			if err := c.compare(ctx, ring, p, end, n, f); err != nil {
				done[n] = err
			}
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if now := c.Ring(); now != nil && now.Epoch != ring.Epoch {
			return cmp.Or(c.keep(ctx, f, end), errOvertaken)
		}
		if last = end; time.Since(f.queued) > keepEvery {
			if err := c.keep(ctx, f, last); err != nil {
				return err
			}
		}
		c.work.Progress("%d of %d partitions", i+together, ring.Partitions())
		if err := c.work.Rest(ctx, time.Since(began)); err != nil {
			return err
		}
	}
	return c.queue(ctx, f) // how far it came matters only to a round that is broken off
}

// finds are what a round has found and not queued yet, and when it last did.
type finds struct {
	want   []index.Wanted
	queued time.Time
}

// queue queues what was found.
func (c *Comparer) queue(ctx context.Context, f *finds) error {
	if err := c.Store.Resync.Want(ctx, f.want); err != nil {
		return err
	}
	c.Found.Add(int64(len(f.want)))
	f.want, f.queued = f.want[:0], time.Now()
	return nil
}

// keep queues what was found, and notes that a round came as far as p.
func (c *Comparer) keep(ctx context.Context, f *finds, p layout.Partition) error {
	if err := c.queue(ctx, f); err != nil {
		return err
	}
	return c.Store.SetMark(ctx, markCursor, binary.BigEndian.AppendUint16(nil, uint16(p)))
}

// compare finds what node n has of the partitions from p to end and this one not.
func (c *Comparer) compare(ctx context.Context, ring *layout.Ring, p, end layout.Partition, n object.NodeID, f *finds) error {
	span := blockapi.PartitionSpan(p, ring.Bits)
	span.Last = blockapi.PartitionSpan(end, ring.Bits).Last
	mine, err := c.Store.Peer.Digests(ctx, p, span, blockapi.Digest{})
	if err != nil {
		return err
	}
	theirs, err := c.Network.At(n).Digests(ctx, p, span, mine.All)
	if err != nil {
		return err
	}
	if ring.Joint() && !theirs.Complete {
		return nil // it is being filled itself
	}
	for _, span := range stretches(differing(mine.Leaves, theirs.Leaves), theirs.Leaves) {
		began := time.Now()
		if err := c.walk(ctx, span, n, f); err != nil {
			return err
		}
		if err := c.work.Rest(ctx, time.Since(began)); err != nil {
			return err
		}
	}
	return nil
}

// walk lists a span at node n and finds what is lacking here, except what is
// known to be dead: its holder gets another hint, for the first may be lost or
// have come before a write that was late.
func (c *Comparer) walk(ctx context.Context, span blockapi.Span, n object.NodeID, f *finds) error {
	l := blockapi.Listing{Span: span, Bytes: pageBytes}
	for {
		if c.Store.Resync.Wanted() > crowded {
			return fault.New(fault.Overloaded, "%d blocks wait to be resynchronised", c.Store.Resync.Wanted())
		}
		page, err := c.Network.At(n).List(ctx, l)
		if err != nil {
			return err
		}
		dead := make(map[blockapi.Owner]bool)
		for _, e := range page.Entries {
			lacking, _, err := c.Store.Inventory.Lacking(e.Hash, e.Owners)
			if err != nil {
				return err
			}
			live := false
			for _, o := range lacking {
				is := c.owners.known(o) == blockapi.Dead
				dead[o], live = is, live || !is
			}
			if live {
				f.want = append(f.want, index.Wanted{Hash: e.Hash})
			}
		}
		for o, is := range dead {
			if is {
				c.Network.Release(ctx, released(o))
			}
		}
		if len(f.want) >= index.MaxChange {
			if err := c.queue(ctx, f); err != nil {
				return err
			}
		}
		if l.After = page.Next; l.After == nil {
			return nil
		}
	}
}
