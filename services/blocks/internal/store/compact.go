package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/runtime/work"
)

// The most records and bytes that a compaction moves in one commit.
const (
	moveRecords = 256
	moveBytes   = 16 << 20
)

// job is how a segment is rewritten: where its records go to, who rests meanwhile
// (nil: nobody), where to begin, and after how many bytes to leave off, 0: never.
type job struct {
	place  placeFunc
	worker *work.Worker
	from   int64
	budget int64
	// give gives the disk back what was moved, before the segment is deleted.
	give bool
}

// placeFunc appends the copy of a record.
type placeFunc func(b blockapi.Block, from segment.ID, p volume.Placement) (segment.Location, error)

// errEnough ends a scan when the budget of a job is used up.
var errEnough = errors.New("enough was moved for now")

// Compact empties the segments that are worth it, the worst first: what lives is
// copied to the end of the log, made durable, remembered at its new place, and
// only then is the file deleted. Which are worth it depends on how much room is
// left: see segment.Room. It is safe at any time and after any crash. A segment
// with a record that cannot be read is kept, and all are while the index is damaged.
func (s *Store) Compact(ctx context.Context) error {
	var errs []error
	tried := make(map[segment.ID]bool)
	for ctx.Err() == nil && !s.opts.Damaged() { // what the index lost would seem dead
		next, found, err := s.worst(tried)
		if err != nil || !found {
			return errors.Join(append(errs, err)...)
		}
		if next.seg.Active {
			// Then it is one among others, unless a record in it is not settled.
			err = s.log.Seal(next.seg.ID)
			tried[next.seg.ID] = err != nil
		} else if next.give {
			err = s.give(ctx, next.seg.ID)
		} else {
			tried[next.seg.ID] = true
			_, err = s.rewrite(ctx, next.seg.ID, next.live, job{place: s.log.AppendMoved, worker: s.workers.compact, give: next.short})
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// compactIfDue compacts every now and then, and often while room is short.
func (s *Store) compactIfDue(ctx context.Context) error {
	if time.Since(s.compacted) < compactEvery && !s.log.Short() {
		return nil
	}
	err := s.Compact(ctx)
	if s.compacted = time.Now(); s.log.Short() && time.Since(s.shrunk) >= shrinkEvery {
		err = errors.Join(err, s.index.Shrink())
		s.shrunk = time.Now()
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
func (s *Store) worst(tried map[segment.ID]bool) (worst wasteful, found bool, err error) {
	all, live, err := s.listed()
	if err != nil {
		return worst, false, err
	}
	s.compacting.Lock()
	defer s.compacting.Unlock()
	for _, space := range s.log.Spaces() {
		var segments []segment.Info
		for _, seg := range all {
			if volume.SlotOf(seg.ID) == space.Slot && (seg.Active || !seg.Busy) && !tried[seg.ID] {
				segments = append(segments, seg)
			}
		}
		if w, found := s.worstIn(space, segments, live); found {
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
func (s *Store) worstIn(space volume.Space, segments []segment.Info, live map[segment.ID]index.Usage) (chosen, bool) {
	short, solid := space.Short(), s.solid[space.Slot]
	var whole, part []segment.Waste
	for _, seg := range segments {
		lives := live[seg.ID].LiveBytes
		w := segment.Waste{ID: seg.ID, TakenBytes: seg.Bytes, NeededBytes: lives, Active: seg.Active && !seg.Idle}
		if short {
			w.TakenBytes = seg.HeldBytes
			if was, given := s.given[seg.ID]; !solid && (!given || was != lives) {
				part = append(part, w)
			}
		}
		if was, stuck := s.stuck[seg.ID]; !stuck || was != lives { // else it could not be emptied as it is
			whole = append(whole, w)
		}
	}
	// To give back copies nothing, so it is worth as much as on a full disk.
	full := segment.Room{SizeBytes: space.SizeBytes}
	if w, found := full.Worst(part, s.opts.DeadShare, space.SegmentBytes, math.MaxInt64); found {
		return chosen{w, true}, true
	}
	spare := space.SpareBytes
	if !solid && spare > 2*moveBytes {
		spare = math.MaxInt64 // what is moved makes room at once
	}
	w, found := space.Worst(whole, s.opts.DeadShare, space.SegmentBytes, spare)
	return chosen{w, false}, found
}

// give gives the disk back what is dead in a segment, without copying what lives.
// Nothing is given back unless all that the index counts there was found: what it
// cannot read would seem dead.
func (s *Store) give(ctx context.Context, id segment.ID) error {
	s.compacting.Lock()
	defer s.compacting.Unlock()
	began := time.Now()
	var dead []segment.Location
	var counted index.Usage
	var lives int64
	err := s.index.View(func(r kv.Reader) (err error) {
		if counted, err = index.SegmentUsage(r, id); err != nil {
			return err
		}
		return s.log.ScanFrom(id, 0, func(e segment.Entry) error {
			known, found, err := index.FindBlock(r, e.Hash)
			switch {
			case err != nil:
				return err
			case found && known.Location == e.Location:
				lives += e.RecordBytes()
			case known.Missing(): // possibly the last intact copy, which a rewrite recovers
			default:
				dead = append(dead, e.Location)
			}
			return ctx.Err()
		})
	})
	if errors.Is(err, segment.ErrGone) {
		return nil // other work has emptied it meanwhile
	}
	s.given[id] = counted.LiveBytes
	if fault.Is(err, fault.Corrupt) {
		err = nil // a torn end is harmless if all live records come before it
	}
	if err != nil || lives != counted.LiveBytes {
		return err // it is rewritten, which finds out what is wrong with it
	}
	for _, at := range dead {
		if err := s.giveBack(at); err != nil {
			return err
		}
	}
	return s.workers.compact.Rest(ctx, time.Since(began))
}

// giveBack gives the disk back what a dead record takes. The caller holds
// compacting.
func (s *Store) giveBack(at segment.Location) error {
	err := s.log.Give(at)
	if errors.Is(err, segment.ErrSolid) {
		s.solid[volume.SlotOf(at.Segment)] = true
		return nil
	}
	return err
}

// segments calls visit for each segment that is not busy.
func (s *Store) segments(visit func(segment.Info, index.Usage)) error {
	all, live, err := s.listed()
	for _, seg := range all {
		if !seg.Busy {
			visit(seg, live[seg.ID])
		}
	}
	return err
}

// listed is all segments, and what lives in them.
func (s *Store) listed() (all []segment.Info, live map[segment.ID]index.Usage, err error) {
	// The files first: a segment that is not busy now has all its records in
	// the usage read after.
	all = s.log.Segments()
	if live, err = s.usage(); err != nil {
		return nil, nil, err
	}
	return all, live, nil
}

// rewrite empties a segment and deletes it, unless nothing has changed since it
// could not be emptied. When it left off before the end, at is where.
func (s *Store) rewrite(ctx context.Context, id segment.ID, live index.Usage, j job) (at int64, err error) {
	s.compacting.Lock()
	defer s.compacting.Unlock()
	if was, stuck := s.stuck[id]; stuck && was == live.LiveBytes || s.opts.Damaged() {
		return 0, nil
	}
	// Also where nothing is said to live: the count may be wrong.
	m := mover{store: s, ctx: ctx, job: j}
	err = s.log.ScanFrom(id, j.from, m.visit)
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
	if (err != nil || m.skipped) && s.LostBlocks() > 0 {
		return 0, s.remember(id) // the part that could not be read may hold blocks whose location is unknown
	}
	return 0, s.discard(ctx, id, err)
}

// discard deletes a segment in which nothing lives any more; what was found
// damaged says why something still may.
func (s *Store) discard(ctx context.Context, id segment.ID, damage error) error {
	empty := false
	err := s.committer.Update(ctx, func(tx *kv.Tx) (err error) {
		empty, err = index.ForgetSegment(tx, id)
		return err
	})
	if err != nil {
		return err
	}
	if !empty {
		s.opts.Log.LogAttrs(ctx, slog.LevelError, "a segment cannot be emptied: some of its blocks are unreadable",
			slog.String("segment", fmt.Sprintf("%016x", uint64(id))), slog.Any("error", damage))
		return s.remember(id)
	}
	delete(s.stuck, id)
	delete(s.given, id)
	err = s.log.Remove(id)
	if errors.Is(err, segment.ErrGone) {
		return nil
	}
	s.counters.SegmentsRemoved.Add(1)
	return err
}

// remember notes what is left in a segment that could not be emptied.
func (s *Store) remember(id segment.ID) error {
	return s.index.View(func(r kv.Reader) error {
		live, err := index.Segments(r)
		s.stuck[id] = live[id].LiveBytes
		return err
	})
}

// mover copies the live records of one segment in batches. It belongs to one
// goroutine.
type mover struct {
	store *Store
	ctx   context.Context
	job   job
	moves []move
	bytes int64 // of moves
	moved int64 // in all
	at    int64 // the end of the last record that was visited
	began time.Time
	// failed is the error with which visit ended the scan.
	failed error
	// skipped is true if a needed record could not be read.
	skipped bool
}

type move struct {
	// was is the block's location in the index, and from the record that was copied.
	was, from segment.Location
	to        segment.Entry
}

// visitIndexed visits the live records that a corrupt record header hides from a scan.
func (m *mover) visitIndexed(id segment.ID) error {
	if err := m.flush(); err != nil {
		return err
	}
	usage, err := m.store.usage()
	if err != nil || usage[id].LiveBlocks == 0 {
		return err // only the torn end that a crash leaves
	}
	m.job.budget = 0 // the records come in hash order, so there is no offset to resume from
	return m.store.visitMatching(func(b index.Block) bool { return b.Segment == id }, m.visit)
}

// visit copies a record that is live, or is an intact copy of a missing block.
func (m *mover) visit(e segment.Entry) (err error) {
	defer func() { m.failed = err }()
	if err := m.ctx.Err(); err != nil {
		return err
	}
	if m.job.budget > 0 && m.moved+m.bytes >= m.job.budget {
		return errEnough
	}
	m.at = e.End()
	s := m.store
	known, found, err := s.find(e.Hash)
	if err != nil || !found || known.Location != e.Location && !known.Missing() {
		return err
	}
	if len(m.moves) == 0 {
		m.began = time.Now()
	}
	buf := s.opts.Buffers.Get(int(e.StoredBytes))
	defer s.opts.Buffers.Put(buf)
	b := blockapi.Block{Hash: e.Hash, PlainBytes: e.PlainBytes, Encoding: e.Encoding, Data: buf}
	if err = s.log.Read(e.Location, buf); errors.Is(err, segment.ErrGone) {
		return err
	}
	if err != nil || known.Missing() && s.codec.Verify(b) != nil {
		if m.skipped = true; s.liesAt(e.Hash, e.Location) {
			s.counters.CorruptReads.Add(1)
			s.recordUnreadable(m.ctx, e.Hash, e.Location)
		}
		return nil // a live record stays, and so does the segment
	}
	var p volume.Placement
	err = s.index.View(func(r kv.Reader) error {
		owners, err := index.OwnersOf(r, e.Hash, 1)
		if len(owners) > 0 {
			p.Version = owners[0].Version()
		}
		return err
	})
	if err != nil {
		return err
	}
	to := e
	if to.Location, err = m.job.place(b, e.Segment, p); err != nil {
		return err
	}
	m.moves = append(m.moves, move{known.Location, e.Location, to})
	m.bytes += e.RecordBytes()
	if len(m.moves) >= moveRecords || m.bytes >= moveBytes {
		return m.flush()
	}
	return nil
}

// flush makes the copies durable, then remembers them, then rests: requests come
// first.
func (m *mover) flush() error {
	if len(m.moves) == 0 {
		return nil
	}
	s, moves := m.store, m.moves
	defer func() {
		for _, mv := range moves {
			s.log.Settle(mv.to.Location)
		}
		m.moves, m.bytes = nil, 0
	}()
	for _, mv := range moves {
		if err := s.log.Sync(mv.to.Location); err != nil {
			return err
		}
	}
	var left []segment.Location
	err := s.committer.Update(m.ctx, func(tx *kv.Tx) error {
		for _, mv := range moves {
			moved, err := index.Move(tx, mv.was, mv.to)
			if err != nil {
				return err
			}
			if moved && m.job.give {
				left = append(left, mv.from)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, at := range left { // only now that the new places are durable
		if err := s.giveBack(at); err != nil {
			return err
		}
	}
	s.counters.BytesMoved.Add(m.bytes)
	m.moved += m.bytes
	if m.job.worker == nil {
		return nil
	}
	return m.job.worker.Rest(m.ctx, time.Since(m.began))
}
