package compaction

import (
	"context"
	"errors"
	"time"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/bookkeeping"
	"hangar.example/hangar.git/services/blocks/internal/store/requests"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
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

// mover copies the live records of one segment in batches. It belongs to one
// goroutine.
type mover struct {
	storage   *storage.State
	inventory *bookkeeping.Inventory
	reader    *requests.Reader
	// giveBack returns the space of a dead record to the disk.
	giveBack func(segment.Location) error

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
	usage, err := m.inventory.UsageBySegment()
	if err != nil || usage[id].LiveBlocks == 0 {
		return err // only the torn end that a crash leaves
	}
	m.job.budget = 0 // the records come in hash order, so there is no offset to resume from
	return m.storage.VisitMatching(func(b index.Block) bool { return b.Segment == id }, m.visit)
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
	known, found, err := m.storage.Find(e.Hash)
	if err != nil || !found || known.Location != e.Location && !known.Missing() {
		return err
	}
	if len(m.moves) == 0 {
		m.began = time.Now()
	}

	buf := m.storage.Options.Buffers.Get(int(e.StoredBytes))
	defer m.storage.Options.Buffers.Put(buf)

	b := blockapi.Block{Hash: e.Hash, PlainBytes: e.PlainBytes, Encoding: e.Encoding, Data: buf}
	if err = m.storage.Volumes.Read(e.Location, buf); errors.Is(err, segment.ErrGone) {
		return err
	}
	if err != nil || known.Missing() && m.storage.Codec.Verify(b) != nil {
		m.skipped = true
		if m.storage.LiesAt(e.Hash, e.Location) {
			m.storage.Counters.CorruptReads.Add(1)
			m.reader.RecordUnreadable(m.ctx, e.Hash, e.Location, err)
		}
		return nil // a live record stays, and so does the segment
	}

	var p volume.Placement
	err = m.storage.Index.View(func(r kv.Reader) error {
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

	moves := m.moves
	defer func() {
		for _, mv := range moves {
			m.storage.Volumes.Settle(mv.to.Location)
		}
		m.moves, m.bytes = nil, 0
	}()

	for _, mv := range moves {
		if err := m.storage.Volumes.Sync(mv.to.Location); err != nil {
			return err
		}
	}

	var left []segment.Location
	err := m.storage.Committer.Update(m.ctx, func(tx *kv.Tx) error {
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
		if err := m.giveBack(at); err != nil {
			return err
		}
	}

	m.storage.Counters.BytesMoved.Add(m.bytes)
	m.moved += m.bytes
	if m.job.worker == nil {
		return nil
	}
	return m.job.worker.Rest(m.ctx, time.Since(m.began))
}
