// Package compaction rewrites segment files, to reclaim the space of dead records and to drain or
// rebalance data directories.
package compaction

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/iolock"
	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/bookkeeping"
	"hangar.example/hangar.git/services/blocks/internal/store/requests"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	// compactEvery is the interval between compactions while there is enough free space.
	compactEvery = 10 * time.Second
	// shortEvery is how often the compactor checks whether space is short.
	shortEvery = time.Second
	// shrinkEvery is the shortest interval at which the index is shrunk while space is short.
	shrinkEvery = 5 * time.Minute
)

// Compactor reclaims the space of dead records, by rewriting segments or by punching holes.
type Compactor struct {
	storage   *storage.State
	inventory *bookkeeping.Inventory
	reader    *requests.Reader
	worker    *work.Worker

	// compacting is held while a segment is rewritten; it guards stuck and given:
	// what lives in the segments that cannot be emptied, and in those that gave
	// back what was dead; and solid: the directories whose disks take nothing back.
	compacting   iolock.Mutex
	stuck, given map[segment.ID]int64
	solid        map[volume.Slot]bool
	// The compaction's own: when it last ended, and the index was last shrunk.
	compacted, shrunk time.Time
}

// NewCompactor returns the Compactor of a store.
func NewCompactor(st *storage.State, inventory *bookkeeping.Inventory, reader *requests.Reader) *Compactor {
	return &Compactor{
		storage: st, inventory: inventory, reader: reader,
		stuck: make(map[segment.ID]int64), given: make(map[segment.ID]int64), solid: make(map[volume.Slot]bool),
	}
}

// Register adds the compactor's worker to a set.
func (c *Compactor) Register(set *work.Set) (err error) {
	c.worker, err = set.Worker(work.WorkerOptions{Name: "compact", Tranquility: "1"})
	return err
}

// Start compacts in the background until g stops.
func (c *Compactor) Start(g *lifecycle.Group) {
	c.worker.Go(g, func(ctx context.Context) error { return c.worker.Every(ctx, shortEvery, c.compactIfDue) })
}

// Compact empties the segments that are worth it, the worst first: what lives is
// copied to the end of the log, made durable, remembered at its new place, and
// only then is the file deleted. Which are worth it depends on how much room is
// left: see segment.Room. It is safe at any time and after any crash. A segment
// with a record that cannot be read is kept, and all are while the index is damaged.
func (c *Compactor) Compact(ctx context.Context) error {
	var errs []error
	tried := make(map[segment.ID]bool)
	for ctx.Err() == nil && !c.storage.Options.Damaged() { // what the index lost would seem dead
		next, found, err := c.worst(tried)
		if err != nil || !found {
			return errors.Join(append(errs, err)...)
		}
		if next.seg.Active {
			// Then it is one among others, unless a record in it is not settled.
			err = c.storage.Volumes.Seal(next.seg.ID)
			tried[next.seg.ID] = err != nil
		} else if next.give {
			err = c.Give(ctx, next.seg.ID)
		} else {
			tried[next.seg.ID] = true
			_, err = c.rewrite(ctx, next.seg.ID, next.live, job{place: c.storage.Volumes.AppendMoved, worker: c.worker, give: next.short})
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// CompactIfShort compacts if a directory is short of space.
func (c *Compactor) CompactIfShort(ctx context.Context) error {
	if !c.storage.Volumes.Short() {
		return nil
	}
	return c.Compact(ctx)
}

// compactIfDue compacts every now and then, and often while room is short.
func (c *Compactor) compactIfDue(ctx context.Context) error {
	if simtime.Since(c.compacted) < compactEvery && !c.storage.Volumes.Short() {
		return nil
	}
	err := c.Compact(ctx)
	c.compacted = simtime.Now()
	if c.storage.Volumes.Short() && simtime.Since(c.shrunk) >= shrinkEvery {
		err = errors.Join(err, c.storage.Index.Shrink())
		c.shrunk = simtime.Now()
	}
	return err
}

// wasteful is a segment worth emptying.
type wasteful struct {
	seg  segment.Info
	live index.Usage
	// short: its directory has little room. give: to give back what is dead in it
	// is enough for now.
	short, give bool
}

// worst chooses the segment to be emptied next, none that was tried.
func (c *Compactor) worst(tried map[segment.ID]bool) (worst wasteful, found bool, err error) {
	all, live, err := c.inventory.Segments()
	if err != nil {
		return worst, false, err
	}
	c.compacting.Lock()
	defer c.compacting.Unlock()
	for _, space := range c.storage.Volumes.Spaces() {
		var segments []segment.Info
		for _, seg := range all {
			if volume.SlotOf(seg.ID) == space.Slot && (seg.Active || !seg.Busy) && !tried[seg.ID] {
				segments = append(segments, seg)
			}
		}
		if w, found := c.worstIn(space, segments, live); found {
			at := slices.IndexFunc(segments, func(seg segment.Info) bool { return seg.ID == w.ID })
			return wasteful{seg: segments[at], live: live[w.ID], short: space.Short(), give: w.give}, true, nil
		}
	}
	return worst, false, nil
}

// chosen is a segment, and whether it is enough to give back what is dead in it.
type chosen struct {
	segment.Waste
	give bool
}

// worstIn is worst for the segments of one directory. The caller holds compacting.
func (c *Compactor) worstIn(space volume.Space, segments []segment.Info, live map[segment.ID]index.Usage) (chosen, bool) {
	short, solid := space.Short(), c.solid[space.Slot]
	var whole, part []segment.Waste
	for _, seg := range segments {
		lives := live[seg.ID].LiveBytes
		w := segment.Waste{ID: seg.ID, TakenBytes: seg.Bytes, NeededBytes: lives, Active: seg.Active && !seg.Idle, Unsettled: seg.Unsettled}
		if short {
			w.TakenBytes = seg.HeldBytes
			if was, given := c.given[seg.ID]; !solid && (!given || was != lives) {
				part = append(part, w)
			}
		}
		if was, stuck := c.stuck[seg.ID]; !stuck || was != lives { // else it could not be emptied as it is
			whole = append(whole, w)
		}
	}
	// To give back copies nothing, so it is worth as much as on a full disk.
	full := segment.Room{SizeBytes: space.SizeBytes}
	if w, found := full.Worst(part, c.storage.Options.DeadShare, space.SegmentBytes, math.MaxInt64); found {
		return chosen{w, true}, true
	}
	spare := space.SpareBytes
	if !solid && spare > 2*moveBytes {
		spare = math.MaxInt64 // what is moved makes room at once
	}
	w, found := space.Worst(whole, c.storage.Options.DeadShare, space.SegmentBytes, spare)
	return chosen{w, false}, found
}

// Give gives the disk back what is dead in a segment, without copying what lives.
// Nothing is given back unless all that the index counts there was found: what it
// cannot read would seem dead.
func (c *Compactor) Give(ctx context.Context, id segment.ID) error {
	c.compacting.Lock()
	defer c.compacting.Unlock()
	began := time.Now()
	var dead []segment.Location
	var counted index.Usage
	var lives int64
	replayFrom := c.storage.Buffer.DurableUsage(id).End
	err := c.storage.Index.View(func(r kv.Reader) (err error) {
		if counted, err = index.SegmentUsage(r, id); err != nil {
			return err
		}
		return c.storage.Volumes.ScanFrom(id, 0, func(e segment.Entry) error {
			known, found, err := index.FindBlock(r, e.Hash)
			switch {
			case err != nil:
				return err
			case found && known.Location == e.Location:
				lives += e.RecordBytes()
			case known.Missing(): // possibly the last intact copy, which a rewrite recovers
			case e.Offset > replayFrom && e.End() <= counted.End: // a replay could take the hole for the torn end
			default:
				dead = append(dead, e.Location)
			}
			return ctx.Err()
		})
	})
	if errors.Is(err, segment.ErrGone) {
		return nil // other work has emptied it meanwhile
	}
	c.given[id] = counted.LiveBytes
	if fault.Is(err, fault.Corrupt) {
		err = nil // a torn end is harmless if all live records come before it
	}
	if err != nil || lives != counted.LiveBytes {
		return err // it is rewritten, which finds out what is wrong with it
	}
	for _, at := range dead {
		if err := c.giveBack(at); err != nil {
			return err
		}
	}
	return c.worker.Rest(ctx, time.Since(began))
}

// giveBack gives the disk back what a dead record takes. The caller holds
// compacting.
func (c *Compactor) giveBack(at segment.Location) error {
	err := c.storage.Volumes.Give(at)
	if errors.Is(err, segment.ErrSolid) {
		c.solid[volume.SlotOf(at.Segment)] = true
		return nil
	}
	return err
}

// rewrite empties a segment and deletes it, unless nothing has changed since it
// could not be emptied. When it left off before the end, at is where.
func (c *Compactor) rewrite(ctx context.Context, id segment.ID, live index.Usage, j job) (at int64, err error) {
	c.compacting.Lock()
	defer c.compacting.Unlock()
	if was, stuck := c.stuck[id]; stuck && was == live.LiveBytes || c.storage.Options.Damaged() {
		return 0, nil
	}
	// Also where nothing is said to live: the count may be wrong.
	m := mover{storage: c.storage, inventory: c.inventory, reader: c.reader, giveBack: c.giveBack, ctx: ctx, job: j}
	err = c.storage.Volumes.ScanFrom(id, j.from, m.visit)
	if m.failed == nil && (fault.Is(err, fault.Corrupt) || fault.Is(err, fault.Internal)) {
		err = cmp.Or(m.visitIndexed(id), fault.Wrap(fault.Corrupt, err, "scan"))
	}
	if flushed := m.flush(); flushed != nil {
		return 0, flushed
	}
	switch {
	case errors.Is(err, errEnough):
		return m.at, nil
	case errors.Is(err, segment.ErrGone):
		return 0, nil // other work has emptied it meanwhile
	case err != nil && !fault.Is(err, fault.Corrupt) || m.failed != nil:
		return 0, err
	}
	if (err != nil || m.skipped) && c.inventory.LostBlocks() > 0 {
		return 0, c.remember(id) // the part that could not be read may hold blocks whose location is unknown
	}
	return 0, c.discard(ctx, id, err)
}

// discard deletes a segment in which nothing lives any more; what was found
// damaged says why something still may.
func (c *Compactor) discard(ctx context.Context, id segment.ID, damage error) error {
	empty := false
	err := c.storage.Committer.Update(ctx, func(tx *kv.Tx) (err error) {
		empty, err = index.ForgetSegment(tx, id)
		return err
	})
	if err != nil {
		return err
	}
	if !empty {
		c.storage.Options.Log.LogAttrs(ctx, slog.LevelError, "a segment cannot be emptied: some of its blocks are unreadable",
			slog.String("segment", fmt.Sprintf("%016x", uint64(id))), slog.Any("error", damage))
		return c.remember(id)
	}
	delete(c.stuck, id)
	delete(c.given, id)
	err = c.storage.Volumes.Remove(id)
	if errors.Is(err, segment.ErrGone) {
		return nil
	}
	c.storage.Counters.SegmentsRemoved.Add(1)
	return err
}

// remember notes what is left in a segment that could not be emptied.
func (c *Compactor) remember(id segment.ID) error {
	return c.storage.Index.View(func(r kv.Reader) error {
		live, err := index.Segments(r)
		c.stuck[id] = live[id].LiveBytes
		return err
	})
}

// isStuck reports whether a segment could not be emptied as it is.
func (c *Compactor) isStuck(p volume.Piece) bool {
	c.compacting.Lock()
	defer c.compacting.Unlock()
	was, stuck := c.stuck[p.ID]
	return stuck && was == p.LiveBytes
}
