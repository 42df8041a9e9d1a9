package resync

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/iolock"
	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/requests"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	// fillBytes bounds a page of the listing of a partition that is filled.
	fillBytes = 128 << 10
	// filling is how many partitions are filled at once.
	filling = 2
	// The wait before another try at what could not be filled or given up.
	minMoveRetry, maxMoveRetry = time.Second, time.Minute
	// handOverEvery is how often a witness looks in its index for blocks to give up.
	handOverEvery = 30 * time.Second
)

var errNotFollowed = fault.New(fault.Unavailable, "the layout has not been adopted yet")

// Mover fills the partitions that the node came to hold and gives up those that
// it left. It needs no order: which they are stands in the ring and in the
// index, so it goes on by itself after a restart. Safe for concurrent use.
type Mover struct {
	Deps
	// Given counts references given up.
	Given atomic.Int64
	// Witnessed counts the blocks that the last pass could not hand over because a keeper was down.
	Witnessed atomic.Int64
	// Released is the last epoch in which the node has freed as much space as the other nodes allow.
	Released atomic.Uint64
	wake     chan struct{}
	work     *work.Worker

	mu     iolock.Mutex
	epoch  uint64                     // guarded by mu: that what follows is of
	began  time.Time                  // guarded by mu: when the mover learned of the epoch
	filled map[layout.Partition]*fill // guarded by mu
	// sure are the partitions of which others are to leave, and whether this node is known
	// to have all that they have. Guarded by mu.
	sure map[layout.Partition]bool
	// copied has the partitions that bulkCopy has tried, and expected their blocks. Guarded by mu.
	copied   map[layout.Partition]bool
	expected blockapi.Digest
	skip     []object.NodeID // guarded by mu: of the last order
	err      string          // guarded by mu: the last that went wrong
}

// fill counts the blocks of one partition: brought or found here, and in all.
// Guarded by Mover.mu.
type fill struct{ items, total, bytes, totalBytes int64 }

var _ nodeapi.Transferer = (*Mover)(nil)

// NewMover returns a Mover; Start makes it work. Errors: those of Work.
func NewMover(d Deps) (*Mover, error) {
	m := &Mover{Deps: d, wake: make(chan struct{}, 1), filled: make(map[layout.Partition]*fill), sure: make(map[layout.Partition]bool),
		copied: make(map[layout.Partition]bool)}
	var err error
	// An operator waits for what it fills: it rests only when told to.
	m.work, err = d.Work.Worker(work.WorkerOptions{Name: "move", Tranquility: "0"})
	return m, err
}

// Start runs the mover as a part of g once ready is closed.
func (m *Mover) Start(g *lifecycle.Group, ready <-chan struct{}) { m.work.Go(g, after(ready, m.run)) }

// Adopt implements nodeapi.Transferer.
func (m *Mover) Adopt(ctx context.Context, epoch uint64) (nodeapi.Adopted, error) {
	now, err := m.Store.Fence.Adopt(ctx, epoch)
	return nodeapi.Adopted{Epoch: now}, err
}

// Transfer implements nodeapi.Transferer.
func (m *Mover) Transfer(_ context.Context, t nodeapi.Transfer) (nodeapi.Progress, error) {
	ring := m.Ring()
	switch {
	case ring == nil || ring.Epoch < t.Epoch:
		return nodeapi.Progress{}, fault.New(fault.Unavailable, "the layout of epoch %d is not known yet", t.Epoch)
	case ring.Epoch > t.Epoch:
		return nodeapi.Progress{}, fault.New(fault.OldEpoch, "an order of epoch %d in epoch %d", t.Epoch, ring.Epoch)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.reset(t.Epoch)
	if !slices.Equal(m.skip, t.Skip) {
		m.skip = slices.Clone(t.Skip)
	}
	pr := nodeapi.Progress{Epoch: t.Epoch, Error: m.err}
	unlisted := 0
	for _, p := range t.Partitions {
		if held, member := m.Store.Partitions.Held(p); member && (ring.StandsBy(p, m.Self) || held.Complete && m.isSure(ring, p)) {
			pr.Done = append(pr.Done, p)
		} else if m.filled[p] == nil && !held.Complete {
			unlisted++
		}
	}
	m.sum(&pr, unlisted)
	if len(pr.Done) < len(t.Partitions) {
		m.Now()
	}
	return pr, nil
}

// sum adds up all partitions of the epoch, although an order names only those that are not done.
// Partitions that are not listed yet count as average ones: hashes spread blocks evenly. The caller
// holds mu.
func (m *Mover) sum(pr *nodeapi.Progress, unlisted int) {
	for _, f := range m.filled {
		pr.Items, pr.ItemsTotal = pr.Items+f.items, pr.ItemsTotal+max(f.total, f.items)
		pr.Bytes, pr.BytesTotal = pr.Bytes+f.bytes, pr.BytesTotal+max(f.totalBytes, f.bytes)
	}
	if listed := int64(len(m.filled)); listed > 0 {
		pr.ItemsTotal += pr.ItemsTotal * int64(unlisted) / listed
		pr.BytesTotal += pr.BytesTotal * int64(unlisted) / listed
	}
	pr.ItemsTotal, pr.BytesTotal = max(pr.ItemsTotal, m.expected.Blocks), max(pr.BytesTotal, m.expected.Bytes)
}

// isSure reports whether nothing of a partition is lost with the nodes that leave it. Where
// as many come that is so: each of them has taken all there was. Where copies become fewer
// those that stay may have missed what only the others took, and compare first. They do so
// by order, hence once nothing is acknowledged any more that they do not hear of. The same
// holds beside a witness, which takes nothing over. The caller holds mu.
func (m *Mover) isSure(ring *layout.Ring, p layout.Partition) bool {
	if !ring.Shrinks(p) && !ring.Witnessed() || !ring.Holds(p, m.Self) {
		return true
	}
	if !m.sure[p] {
		m.sure[p] = false
	}
	return m.sure[p]
}

// doubts reports whether a partition that is complete is still to be compared.
func (m *Mover) doubts(p layout.Partition) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	sure, asked := m.sure[p]
	return asked && !sure
}

// Now has it look at once for what is to be filled or given up.
func (m *Mover) Now() { patience.Wake(m.wake) }

// reset begins the figures of a newer epoch. The caller holds mu.
func (m *Mover) reset(epoch uint64) {
	if epoch > m.epoch {
		m.epoch, m.skip, m.err, m.expected = epoch, nil, "", blockapi.Digest{}
		m.began = time.Now()
		clear(m.copied)
		clear(m.filled)
		clear(m.sure)
	}
}

// run fills and gives up until ctx ends.
func (m *Mover) run(ctx context.Context) error {
	retry := patience.NewBackoff(minMoveRetry, maxMoveRetry)
	var changed <-chan struct{}
	var wait time.Duration
	var failed bool
	when := work.Schedule{Period: m.Interval, Prompt: true, Pause: func(time.Duration) time.Duration { return wait }}
	when.Wait = func(ctx context.Context, pause time.Duration) {
		select {
		case <-ctx.Done():
		case <-changed:
			retry.Reset()
		case <-m.wake:
			retry.Reset()
		case <-time.After(pause):
		}
		if failed { // orders that repeat must not make it spin
			patience.Doze(ctx, minMoveRetry/10, nil)
		}
	}

	return m.work.Repeat(ctx, when, func(ctx context.Context) error {
		changed = m.Changed() // before the pass looks
		m.work.Busy()
		err := m.passInEpoch(ctx)
		if m.Ring() != nil { // after the pass, which refills a lost directory faster than the queue
			err = errors.Join(err, m.Store.Resync.QueueMissing(ctx))
		}
		m.work.Idle()
		failed = err != nil
		wait = m.Interval
		if witness, _ := m.Ring().FinalWitness(); witness == m.Self || m.Ring().Witnessed() && witness.IsZero() {
			wait = min(wait, handOverEvery)
		}
		if err != nil {
			wait = retry.Next()
		} else {
			retry.Reset()
		}
		// The store learns of a new ring a moment after the mover: only a lasting lag is a failure.
		early := errors.Is(err, errNotFollowed) && wait == minMoveRetry
		if !early {
			m.note(ctx, err)
		}
		return err
	})
}

// passInEpoch is Pass, and ends early if the ring changes. The pass would otherwise wait in each
// partition for a dead node that the new ring has removed.
func (m *Mover) passInEpoch(ctx context.Context) error {
	first := m.Ring()
	if first == nil {
		return nil
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- m.Pass(ctx) }()

	for {
		changed := m.Changed()
		if ring := m.Ring(); ring == nil || ring.Epoch != first.Epoch {
			cancel()
			<-done
			return nil // the change starts the next pass
		}
		select {
		case err := <-done:
			return err
		case <-changed:
		}
	}
}

func (m *Mover) note(ctx context.Context, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.err = ""
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		m.err = err.Error()
	}
	m.work.Result(err)
}

// succeeded forgets the error of the pass before: this pass may take days.
func (m *Mover) succeeded() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.err = ""
}

// Pass tries once to fill what is incomplete and to give up what is foreign.
// The error says what is left to be done.
func (m *Mover) Pass(ctx context.Context) error {
	ring := m.Ring()
	if ring == nil || len(ring.Assign) == 0 {
		return nil
	}
	m.mu.Lock()
	m.reset(ring.Epoch)
	m.mu.Unlock()
	var needed []layout.Partition
	for p := range layout.Partition(ring.Partitions()) {
		since, member := ring.JoinedAt(p, m.Self)
		switch held, follows := m.Store.Partitions.Held(p); {
		case !member || ring.StandsBy(p, m.Self):
		case !follows || held.Since != since:
			return errNotFollowed
		case !held.Complete || m.doubts(p):
			needed = append(needed, p)
		}
	}
	m.reserveInflow(ctx, ring)
	m.bulkCopy(ctx, ring, needed)
	var mu sync.Mutex
	var errs []error
	var g errgroup.Group
	g.SetLimit(filling)
	for _, p := range needed {
		since, _ := ring.JoinedAt(p, m.Self)
		held, follows := m.Store.Partitions.Held(p)
		g.Go(func() error {
			err := errNotFollowed
			if follows && held.Since == since {
				err = m.fill(ctx, ring, p, since, held.Complete)
			}
			if err == nil {
				m.succeeded()
			} else {
				mu.Lock()
				errs = append(errs, fault.Wrap(fault.KindOf(err), err, "filling partition %d", p))
				mu.Unlock()
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	var unfilled error
	if len(errs) > 0 {
		// One says enough for people, who read this in the progress of a change.
		unfilled = fault.Wrap(fault.Unavailable, errs[0], "%d partitions are still to be filled", len(errs))
	}
	if ring.Joint() {
		m.reserveInflow(ctx, ring)
		return unfilled
	}
	return errors.Join(unfilled, m.release(ctx, ring)) // filling may need that space
}

// dead are the nodes that nothing is expected of.
func (m *Mover) dead() []object.NodeID {
	m.mu.Lock()
	defer m.mu.Unlock()
	return append(m.Skip(), m.skip...)
}

// fill brings everything that the members of a partition have, and then
// remembers that it is complete. If it was so already it is asked only whether others have
// more: all of them if they answer.
func (m *Mover) fill(ctx context.Context, ring *layout.Ring, p layout.Partition, since uint64, was bool) error {
	nodes, enough := sources(ring, p, m.Self, was, m.dead())
	listed, complete := 0, 0
	var errs []error
	for _, n := range nodes {
		if !was && filled(len(nodes), enough, listed, complete) {
			break
		}
		from := origin{ring.Epoch, nodes}
		// A witness never counts as complete: it may have come without taking anything over.
		var err error
		if n != ring.WitnessOf(p) && m.pull(ctx, from, n, p, ring.Bits, true, was) == nil {
			complete++
		} else {
			err = m.pull(ctx, from, n, p, ring.Bits, false, was)
		}
		if err != nil {
			errs = append(errs, err)
			continue
		}
		listed++
	}
	if !filled(len(nodes), enough, listed, complete) {
		return errors.Join(append(errs, fault.New(fault.Unavailable,
			"%d of %d members listed it, %d completely; it takes all or %d complete", listed, len(nodes), complete, enough))...)
	}
	if was {
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.epoch == ring.Epoch {
			m.sure[p] = true
		}
		return nil
	}
	done, err := m.Store.Partitions.SetComplete(ctx, p, since)
	if err == nil && !done {
		return fault.New(fault.Unavailable, "the layout changed meanwhile")
	}
	return err
}

// pull brings what node n has of a partition. What is here already is not
// fetched again, and where this node has been complete only what differs is listed.
func (m *Mover) pull(ctx context.Context, from origin, n object.NodeID, p layout.Partition, bits uint8, complete, was bool) error {
	span, peer := blockapi.PartitionSpan(p, bits), m.Network.At(n)
	var mine blockapi.Digests
	var err error
	if was {
		if mine, err = m.Store.Peer.Digests(ctx, p, span, blockapi.Digest{}); err != nil {
			return err
		}
	}
	d, err := peer.Digests(ctx, p, span, mine.All)
	if err != nil {
		return err
	}
	if complete && !d.Complete {
		return fault.New(fault.Unavailable, "node %s is not complete", n)
	}
	spans := []blockapi.Span{span}
	if was {
		spans = stretches(differing(mine.Leaves, d.Leaves), d.Leaves)
		// Digests cover references, so they do not show a block whose content is missing here.
		missing, err := m.Store.Inventory.Missing(span.First, 1)
		if err != nil {
			return err
		}
		if len(missing) > 0 && span.Has(missing[0]) {
			spans = []blockapi.Span{span}
		}
	}
	if !was || mine.All.Refs < d.All.Refs/2 { // a former witness has nearly everything to fetch
		m.count(p, func(f *fill) { f.total, f.totalBytes = max(f.total, d.All.Blocks), max(f.totalBytes, d.All.Bytes) })
	}
	seen := &fill{} // at this node; most of it was brought from the one before
	for _, span := range spans {
		l := blockapi.Listing{Epoch: from.epoch, Span: span, Complete: complete, Partition: p, Bytes: fillBytes}
		if err := m.take(ctx, from, n, l, seen); err != nil {
			return err
		}
	}
	return nil
}

// take brings what node n lists.
func (m *Mover) take(ctx context.Context, from origin, n object.NodeID, l blockapi.Listing, seen *fill) error {
	for {
		began := time.Now()
		page, err := m.Network.At(n).List(ctx, l)
		if err != nil {
			return err
		}
		err = m.takePage(ctx, n, page, began, func(object.Hash) (origin, layout.Partition, *fill) { return from, l.Partition, seen })
		if fault.Is(err, fault.StorageFull) && m.Ring().Joint() {
			err = m.takeWhileFull(ctx, from, n, l.Partition, page)
		}
		if err != nil {
			return err
		}
		if l.After = page.Next; l.After == nil {
			return nil
		}
	}
}

// takePage stores the blocks that node n has listed, and then rests. locate returns a block's
// replicas, its partition, and the progress of the listing in that partition.
func (m *Mover) takePage(ctx context.Context, n object.NodeID, page blockapi.Page, began time.Time, locate func(object.Hash) (origin, layout.Partition, *fill)) error {
	err := m.Store.Writer.TakeMany(ctx, func(take requests.TakeFunc) error {
		g, gctx := errgroup.WithContext(ctx)
		g.SetLimit(max(m.Concurrency(), 1))
		for _, e := range page.Entries {
			from, p, seen := locate(e.Hash)
			g.Go(func() error {
				if err := m.bring(gctx, from, n, e, take); err != nil {
					return err
				}
				m.count(p, func(f *fill) {
					seen.items++
					seen.bytes += e.StoredBytes
					f.items, f.bytes = max(f.items, seen.items), max(f.bytes, seen.bytes)
				})
				return nil
			})
		}
		return g.Wait()
	})
	if err != nil {
		return err
	}
	return m.work.Rest(ctx, time.Since(began))
}

// bring takes one block over. One that was collected meanwhile is passed over,
// and one that no node can read is recorded as missing.
func (m *Mover) bring(ctx context.Context, from origin, n object.NodeID, e blockapi.Entry, take requests.TakeFunc) error {
	lacking, held, err := m.Store.Inventory.Lacking(e.Hash, e.Owners)
	if err != nil {
		return err
	}
	if !held && m.postpone(ctx, from, e) {
		return nil
	}
	if !held && len(lacking) == 0 { // a missing block keeps its references
		lacking = e.Owners[:min(1, len(e.Owners))]
	}
	err = bring(ctx, m.Deps, from, e.Hash, lacking, take)
	switch {
	case err == nil && !held:
		m.Store.Writer.Inflow.Received(e.StoredBytes)
	case fault.Is(err, fault.Corrupt): // the source's error may be transient, so the repair asks it too
		return m.Store.Resync.Want(ctx, []index.Wanted{{Hash: e.Hash, From: n, Suspect: true}})
	case fault.Is(err, fault.NotFound):
		return nil
	}
	return err
}

func (m *Mover) count(p layout.Partition, change func(*fill)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f := m.filled[p]
	if f == nil {
		f = &fill{}
		m.filled[p] = f
	}
	change(f)
}
