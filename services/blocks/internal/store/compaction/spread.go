package compaction

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/bookkeeping"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/runtime/work"
)

// drainEvery is the interval between attempts to drain the records that are left.
const drainEvery = time.Minute

// Balancer drains and rebalances the node's data directories. It chooses the segments and their
// destinations, and the Compactor moves the records.
type Balancer struct {
	storage   *storage.State
	compactor *Compactor
	inventory *bookkeeping.Inventory
	worker    *work.Worker
}

// NewBalancer returns the Balancer of a store.
func NewBalancer(st *storage.State, compactor *Compactor, inventory *bookkeeping.Inventory) *Balancer {
	return &Balancer{storage: st, compactor: compactor, inventory: inventory}
}

// Register adds the worker that drains directories to a set.
func (bl *Balancer) Register(set *work.Set) (err error) {
	bl.worker, err = set.Worker(work.WorkerOptions{Name: "drain", Tranquility: "1", Queue: bl.inventory.Undrained})
	return err
}

// Start drains directories in the background until g stops.
func (bl *Balancer) Start(g *lifecycle.Group) { bl.worker.Go(g, bl.keepDraining) }

// Drain empties the directories that nothing is written to any more: what lives
// in them is moved to the others as compaction moves it, however much of a segment
// lives. A record that cannot be read stays, until another node's copy has taken
// its place.
func (bl *Balancer) Drain(ctx context.Context) error {
	before, err := bl.inventory.Draining()
	if err != nil || len(before) == 0 {
		return err
	}
	var errs []error
	err = bl.inventory.VisitSegments(func(seg segment.Info, live index.Usage) {
		if ctx.Err() != nil || !bl.storage.Volumes.Draining(seg.ID) {
			return
		}
		_, err := bl.compactor.rewrite(ctx, seg.ID, live, job{place: bl.storage.Volumes.AppendMoved, worker: bl.worker})
		errs = append(errs, err)
		if left, err := bl.inventory.Draining(); err == nil {
			bl.worker.Progress("%s", progress(left))
		}
	})
	after, also := bl.inventory.Draining()
	if err := errors.Join(append(errs, err, also)...); err != nil {
		return err
	}
	for _, d := range before {
		if d.Slot != 0 && !slices.ContainsFunc(after, func(a bookkeeping.Directory) bool { return a.Slot == d.Slot }) {
			bl.storage.Options.Log.Warn("a data directory is empty: it may be removed from the configuration", slog.String("path", d.Path))
		}
	}
	return nil
}

// progress says for people what is left in the directories that are drained.
func progress(left []bookkeeping.Directory) string {
	var bytes, blocks int64
	for _, d := range left {
		bytes, blocks = bytes+d.LiveBytes, blocks+d.LiveBlocks
	}
	return fmt.Sprintf("%d blocks, %d MiB left", blocks, bytes>>20)
}

// rebalanceBytes is how much a step of a rebalancing moves.
const rebalanceBytes = 16 << 20

// Rebalanced is how far a rebalancing has come.
type Rebalanced struct {
	// Segment is emptied at present, from At on; zero: none.
	Segment segment.ID
	At      int64
	// MovedBytes in all, and LeftBytes that lie in directories with more than
	// their share.
	MovedBytes, LeftBytes int64
	Done                  bool
}

// Rebalance goes on with moving what directories have beyond their share to those
// that have less, segment by segment, about 16 MiB of it. It is done when all are
// as close to their shares as whole segments let them be.
func (bl *Balancer) Rebalance(ctx context.Context, r Rebalanced) (Rebalanced, error) {
	sums, err := bl.inventory.UsageByDirectory()
	if err != nil {
		return r, err
	}
	live := make(map[volume.Slot]int64)
	for slot, u := range sums {
		live[slot] = u.LiveBytes
	}
	usage := make(map[segment.ID]index.Usage)
	var pieces []volume.Piece
	err = bl.inventory.VisitSegments(func(seg segment.Info, u index.Usage) {
		if p := (volume.Piece{ID: seg.ID, LiveBytes: u.LiveBytes}); !bl.storage.Volumes.Draining(seg.ID) && !bl.compactor.isStuck(p) {
			usage[seg.ID], pieces = u, append(pieces, p)
		}
	})
	if err != nil {
		return r, err
	}
	fills := bl.storage.Volumes.Fills(live)
	over := volume.Surplus(fills)
	r.LeftBytes = 0
	for _, n := range over {
		r.LeftBytes += max(n, 0)
	}
	id, found := volume.NextMove(over, pieces)
	if u, begun := usage[r.Segment]; begun && u.LiveBytes > 0 && over[volume.SlotOf(r.Segment)] > 0 {
		id, found = r.Segment, true
	} else {
		r.Segment, r.At = id, 0
	}
	if !found {
		r.Done = true
		return r, nil
	}
	before := bl.storage.Counters.BytesMoved.Load()
	r.At, err = bl.compactor.rewrite(ctx, id, usage[id], job{place: bl.placeByLack(over), from: r.At, budget: rebalanceBytes})
	moved := bl.storage.Counters.BytesMoved.Load() - before
	r.MovedBytes += moved
	r.LeftBytes = max(r.LeftBytes-moved, 0)
	return r, err
}

// placeByLack puts records into the directories that have less than their share,
// and, what fits none of them exactly, into those that have not more.
func (bl *Balancer) placeByLack(over map[volume.Slot]int64) placeFunc {
	lack, others := make(map[volume.Slot]int64), make(map[volume.Slot]int64)
	for slot, n := range over {
		lack[slot] = max(-n, 0)
		if n <= 0 {
			others[slot] = math.MaxInt64
		}
	}
	return func(b blockapi.Block, _ segment.ID, p volume.Placement) (segment.Location, error) {
		at, err := bl.storage.Volumes.AppendWithin(b, p, lack)
		if err != nil {
			return bl.storage.Volumes.AppendWithin(b, p, others)
		}
		lack[volume.SlotOf(at.Segment)] -= at.RecordBytes()
		return at, nil
	}
}

// keepDraining drains at once, and looks again later.
func (bl *Balancer) keepDraining(ctx context.Context) error {
	return bl.worker.Repeat(ctx, work.Schedule{Period: drainEvery, Prompt: true}, bl.worker.Reporting(bl.Drain))
}
