package bodies

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/meta/internal/journal"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
)

const (
	// compactEvery is the time between two looks for files to compact while there
	// is plenty of room.
	compactEvery = time.Minute
	// noteHeader is about what the journal takes for a body that is moved, besides
	// the row, and startNote what it is taken for in all before one was.
	noteHeader = 16
	startNote  = 512
	// moveRows and moveBytes are the most that is moved in one commit. Requests
	// wait for it. moveNotes is from which length of the rows another is begun: more
	// than twice as much does not fit.
	moveRows  = 64
	moveBytes = 4 << 20
	moveNotes = 200 << 10
)

// Compact empties the segments that are worth it, the worst first: what lives is
// copied to the end of the log and made durable, its row is pointed there, and
// only when no row points to the segment any more is the file deleted. Which are
// worth it depends on how much room is left: see segment.Room. It is safe at any
// time and after any crash. A segment with a live body that cannot be read is
// kept. Journal records count as dead. Segments begun during the call are left to
// the next call, so that it ends although writers continue.
func (l *Log) Compact(ctx context.Context) error {
	l.compacting.Lock()
	defer l.compacting.Unlock()
	var errs []error
	tried := make(map[segment.ID]bool)
	last, _ := l.log.End()
	for ctx.Err() == nil {
		w, found, err := l.worst(last, tried)
		if err != nil || !found {
			return errors.Join(append(errs, err)...)
		}
		if w.Active {
			if err := l.log.Seal(w.ID); err != nil {
				return errors.Join(append(errs, err)...)
			}
			continue // it is one among others now, unless a body in it is not settled
		}
		if w.ID >= l.journal.Kept() {
			if err := l.journal.Release(ctx); err != nil {
				return errors.Join(append(errs, err)...)
			}
		}
		tried[w.ID] = true
		errs = append(errs, l.rewrite(ctx, w.ID))
	}
	return errors.Join(errs...)
}

// CompactIfDue compacts every now and then, and often while room is short.
func (l *Log) CompactIfDue(ctx context.Context) error {
	if simtime.Since(l.compacted) < compactEvery && !l.Short() {
		return nil
	}
	err := l.Compact(ctx)
	l.compacted = simtime.Now()
	return err
}

// Short reports whether the disk has little room.
func (l *Log) Short() bool { return l.room().Short() }

// room is how much space the log has.
func (l *Log) room() segment.Room {
	size := l.log.DiskBytes()
	return segment.Room{SizeBytes: size, FreeBytes: l.log.Room(size)}
}

// worst chooses the segment to be emptied next, up to last, none that was tried. The
// caller holds compacting.
func (l *Log) worst(last segment.ID, tried map[segment.ID]bool) (segment.Waste, bool, error) {
	// The files first: a segment that is not busy now has all its rows in the
	// usage read after.
	segments := l.log.Segments()
	live, err := l.usage()
	if err != nil {
		return segment.Waste{}, false, err
	}
	var all []segment.Waste
	for _, s := range segments {
		if s.ID > last {
			break
		}
		u := live[s.ID]
		if was, stuck := l.stuck[s.ID]; tried[s.ID] || s.Busy && !s.Active || stuck && was == u.LiveBytes {
			continue // nothing has changed since it could not be emptied
		}
		// To move a body writes a record of the journal as well. Without that a
		// full disk would be rewritten for what the rewriting leaves.
		all = append(all, segment.Waste{ID: s.ID, TakenBytes: s.Bytes, NeededBytes: u.LiveBytes + u.LiveBodies*l.noteBytes, Active: s.Active})
	}
	w, found := l.room().Worst(all, l.opts.DeadShare, l.log.SegmentBytes(), l.log.Spare())
	return w, found, nil
}

// rewrite empties a segment and deletes it.
func (l *Log) rewrite(ctx context.Context, id segment.ID) error {
	live, err := journal.Usage(l.journal)
	if err != nil {
		return err
	}
	var damage error
	if live[id].LiveBodies > 0 {
		m := mover{log: l, ctx: ctx}
		err := l.log.Scan(id, m.visit)
		if flushed := m.flush(); flushed != nil {
			return errors.Join(err, flushed)
		}
		if err != nil && !fault.Is(err, fault.Corrupt) {
			return err
		}
		damage = err
	}
	var left record.Usage
	err = l.writer.Update(ctx, func(tx *kv.Tx) (err error) {
		key := record.UsageKey(id)
		if left, err = usageOf(tx, key); err == nil && left.LiveBodies == 0 {
			tx.Delete(key)
		}
		return err
	})
	if err != nil {
		return err
	}
	if left.LiveBodies > 0 {
		l.stuck[id] = left.LiveBytes
		l.opts.Log.LogAttrs(ctx, slog.LevelError, "a segment cannot be compacted: some of its bodies are unreadable",
			slog.Uint64("segment", uint64(id)), slog.Int64("bodies", left.LiveBodies), slog.Any("error", damage))
		return nil
	}
	if err := l.journal.Outlast(); err != nil {
		return err
	}
	delete(l.stuck, id)
	l.counters.SegmentsRemoved.Add(1)
	return l.log.Remove(id)
}

// mover copies the live records of one segment in batches. It belongs to one
// goroutine.
type mover struct {
	log   *Log
	ctx   context.Context
	moves []move
	bytes int64
	notes int // the length of their rows
	began time.Time
}

type move struct {
	row      []byte // its key
	from, to segment.Location
}

// visit copies one record if a row points to it.
func (m *mover) visit(e segment.Entry) error {
	if err := m.ctx.Err(); err != nil {
		return err
	}
	if _, ours := journal.Seq(e.Hash); ours {
		return nil
	}
	l := m.log
	if m.began.IsZero() {
		m.began = time.Now()
	}
	buf := l.buffers.Get(int(e.StoredBytes))
	defer l.buffers.Put(buf)
	err := l.log.Read(e.Location, buf)
	var rk []byte
	if err == nil {
		rk, _, err = split(buf)
	}
	if fault.Is(err, fault.Corrupt) {
		return nil // if it lives it stays, and so does the segment
	}
	if err != nil {
		return err
	}
	note, err := l.lives(rk, e.Location)
	if err != nil || note == 0 {
		return err
	}
	to, err := l.log.AppendMoved(recordOf(rk, buf))
	if err != nil {
		return err
	}
	m.moves = append(m.moves, move{append([]byte(nil), rk...), e.Location, to})
	m.bytes += e.RecordBytes()
	m.notes += note
	if len(m.moves) >= moveRows || m.bytes >= moveBytes || m.notes >= moveNotes {
		return m.flush()
	}
	return nil
}

// lives returns the length of the row under rk if that points to a place, else 0.
func (l *Log) lives(rk []byte, at segment.Location) (note int, err error) {
	err = l.journal.View(func(r kv.Reader) error {
		b, found, err := r.Get(rk)
		if err != nil || !found {
			return err
		}
		row, err := record.Decode(b)
		if err == nil && row.BodyApart() && row.Place == at {
			note = len(rk) + len(b)
		}
		return err
	})
	return note, err
}

// flush points the rows to the copies, which are made durable before that is
// committed, then rests as long as it all took: requests come first.
func (m *mover) flush() error {
	if len(m.moves) == 0 {
		return nil
	}
	l, moves, moved := m.log, m.moves, m.bytes
	took := time.Since(m.began)
	defer func() {
		for _, mv := range moves {
			l.log.Settle(mv.to)
		}
		m.moves, m.bytes, m.notes, m.began = nil, 0, 0, time.Time{}
	}()
	noted := 0
	err := l.writer.Update(m.ctx, func(tx *kv.Tx) error {
		for _, mv := range moves {
			n, err := l.point(tx, mv)
			if err != nil {
				return err
			}
			noted += n
		}
		return nil
	})
	if err != nil {
		return err
	}
	l.counters.BytesMoved.Add(moved)
	l.noteBytes = (l.noteBytes + int64(noted/len(moves)) + noteHeader) / 2
	return patience.Sleep(m.ctx, took)
}

// point makes a row point to the copy of its body, unless it has changed, and
// says how much is written for it.
func (l *Log) point(tx *kv.Tx, mv move) (written int, err error) {
	b, found, err := tx.Get(mv.row)
	if err != nil || !found {
		return 0, err
	}
	row, err := record.Decode(b)
	if err != nil || !row.BodyApart() || row.Place != mv.from {
		return 0, err
	}
	moved := *row
	moved.Place = mv.to
	b = record.Encode(&moved)
	tx.Set(mv.row, b)
	return len(mv.row) + len(b), l.Account(tx, row, &moved)
}
