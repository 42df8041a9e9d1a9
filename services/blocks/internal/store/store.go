// Package store is one node's blocks: it puts the segments (bytes) and the
// index (who needs them) together and offers them as a blockapi.Node.
//
// Write order of a Put: record appended → fsync → index and reference in one
// synced commit → nil. A crash before the commit leaves bytes that nothing
// remembers; the compaction takes them. Nothing is ever remembered that was
// not durable before. On a slow disk, a redo record replaces the commit's sync:
// see redo.go.
package store

import (
	"context"
	"errors"
	"hash/maphash"
	"log/slog"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/services/internal/diskerrors"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockcodec"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/runtime/work"
)

// Options of a Store.
type Options struct {
	// Node is whose blocks they are; Directories are its data directories, none:
	// only the main one. A main directory that is not among them is drained.
	Node        object.NodeID
	Directories []volume.Spec
	// Segments says how the files are kept.
	Segments segment.Options
	// Grace is how long an owner must not have been touched before it may be
	// found dead, and how long a hint waits. It must exceed the longest request.
	Grace time.Duration
	// Settled is the same for owners that nobody writes any more; Grace by default.
	Settled time.Duration
	// QueueLimit bounds the owners waiting to be verified.
	QueueLimit int64
	// WantedLimit bounds the blocks waiting to be resynchronised.
	WantedLimit int64
	// SweepEvery is the least time between the begins of two sweeps.
	SweepEvery time.Duration
	// DeadShare is the share of dead bytes from which a segment is rewritten.
	DeadShare float64
	// Damaged reports whether the index has lost something that is not found again:
	// nothing is deleted then. Nil: never.
	Damaged func() bool
	// LossRecorded reports whether the metadata may lack writes. The Verifier then calls most dead owners
	// alive, so their deletion hints stay queued. Nil: never.
	LossRecorded func() bool
	// Errors, unless nil, counts the blocks that cannot be read.
	Errors *diskerrors.Counter
	// Verifier decides whether an owner lives.
	Verifier blockapi.Verifier
	// Rows lets the sweep list the live versions. Without it, the sweep verifies every owner.
	Rows metaapi.Rows
	// Buffers to take blocks' memory from.
	Buffers *blockcodec.Buffers
	// Concurrency is how many blocks are decompressed at once.
	Concurrency int
	// Clock is the age of the node; its own running time by default.
	Clock func() time.Duration
	// Work is what the background work belongs to; nil is a Set of its own.
	Work *work.Set
	// Log gets what went wrong in the background.
	Log *slog.Logger
}

func (o Options) withDefaults() Options {
	if o.Grace <= 0 {
		o.Grace = 10 * time.Minute
	}
	if o.Settled <= 0 {
		o.Settled = o.Grace
	}
	if o.QueueLimit <= 0 {
		o.QueueLimit = 1 << 20
	}
	if o.WantedLimit <= 0 {
		o.WantedLimit = 1 << 20
	}
	if o.SweepEvery <= 0 {
		o.SweepEvery = 24 * time.Hour
	}
	if o.DeadShare <= 0 {
		o.DeadShare = 0.5
	}
	if o.Damaged == nil {
		o.Damaged = func() bool { return false }
	}
	if o.LossRecorded == nil {
		o.LossRecorded = func() bool { return false }
	}
	if o.Buffers == nil {
		o.Buffers = &blockcodec.Buffers{}
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	return o
}

// Store holds the blocks of one node. It opens, connects and runs its parts, each of which has one
// job. A part refers only to parts that are listed before it, and never to the Store.
//
// All parts are safe for concurrent use. Changes make progress only while Run runs.
type Store struct {
	*storage

	// Bookkeeping.
	Inventory  *Inventory
	Scanner    *Scanner
	Fence      *Fence
	Partitions *Partitions
	Resync     *ResyncQueue

	// Requests.
	Reader *Reader
	Writer *Writer
	Stager *Stager
	Peer   *Peer

	// Garbage collection.
	Guard     *DeletionGuard
	Collector *Collector
	Sweeper   *Sweeper

	// Disk space.
	Compactor *Compactor
	Balancer  *Balancer

	// Index repair.
	Auditor   *Auditor
	Rebuilder *Rebuilder
}

// newStore connects the parts.
func newStore(st *storage) *Store {
	s := &Store{storage: st}

	s.Inventory = &Inventory{storage: st}
	s.Scanner = &Scanner{storage: st}
	s.Fence = &Fence{storage: st}
	s.Partitions = &Partitions{storage: st}
	s.Resync = newResyncQueue(st, s.Inventory)

	s.Reader = &Reader{storage: st, resync: s.Resync}
	s.Writer = &Writer{storage: st, fence: s.Fence, reader: s.Reader, resync: s.Resync}
	s.Stager = newStager(st, s.Fence, s.Inventory, s.Writer)
	s.Peer = &Peer{
		storage: st, fence: s.Fence, inventory: s.Inventory, partitions: s.Partitions,
		reader: s.Reader, resync: s.Resync, scanner: s.Scanner,
	}

	s.Guard = &DeletionGuard{storage: st, suspects: suspects{seed: maphash.MakeSeed()}}
	s.Collector = newCollector(st, s.Guard, s.Stager)
	s.Sweeper = &Sweeper{storage: st, gc: s.Collector}

	s.Compactor = newCompactor(st, s.Inventory, s.Reader)
	s.Balancer = &Balancer{storage: st, compactor: s.Compactor, inventory: s.Inventory}

	s.Auditor = &Auditor{storage: st, resync: s.Resync}
	s.Rebuilder = &Rebuilder{storage: st, auditor: s.Auditor, inventory: s.Inventory}
	return s
}

// Counters count what a Store did since it was opened.
type Counters struct {
	Puts, Gets, Known, CorruptReads             atomic.Int64
	Verified, OwnersDropped, HintsLost, Unknown atomic.Int64
	SegmentsRemoved, BytesMoved                 atomic.Int64
	// OldEpochs are writes refused; Repaired blocks and references that other
	// nodes had and this one lacked.
	OldEpochs, Repaired, RepairedRefs atomic.Int64
}

// Index is the store that the index of the blocks lives in; *badgerkv.Store is one.
type Index interface {
	kv.Store
	// Verify reads all of it and checks what the disk gives back. It calls rest
	// between pieces of work. Errors: Corrupt; those of ctx and of rest.
	Verify(ctx context.Context, rest func(ctx context.Context, took time.Duration) error) error
	// Shrink frees the space of what was deleted, as far as that is not free already.
	Shrink() error
	// Distrust has Options.Damaged report damage, until everything was looked at. what
	// says for people what is missing.
	Distrust(what string) error
}

// Open opens the blocks in the main directory dir and those that opts name, whose
// index is idx. The caller closes idx after the Store.
func Open(dir string, idx Index, opts Options) (*Store, error) {
	opts = opts.withDefaults()
	codec, err := blockcodec.New(opts.Buffers, opts.Concurrency)
	if err != nil {
		return nil, err
	}
	buffer, err := index.NewBuffer(idx)
	if err != nil {
		return nil, err
	}
	idx = bufferedIndex{idx, buffer}
	s := newStore(&storage{opts: opts, index: idx, buffer: buffer, committer: kv.NewCommitterFor(idx, index.MaxChangeBytes), codec: codec, now: opts.Clock})
	if err := claim(idx, volume.SegmentsOf(dir)); err != nil {
		return nil, err
	}
	if err := index.Migrate(idx); err != nil {
		return nil, err
	}
	dirs, err := directories(dir, idx, opts)
	if err != nil {
		return nil, err
	}
	durable, err := s.Rebuilder.indexedEnds(idx, dirs)
	if err != nil {
		return nil, err
	}
	if err := idx.View(s.load); err != nil {
		return nil, err
	}
	if err := s.employ(opts.Work); err != nil {
		return nil, err
	}
	// A last segment that was missing and has returned must be closed, so that compaction recovers its blocks.
	opts.Segments.Uncut = opts.Damaged() || s.Inventory.gaps.Load()
	s.log, err = volume.Open(dirs, opts.Segments, durable)
	if err != nil {
		return nil, err
	}
	if err := s.replay(); err != nil {
		return nil, errors.Join(err, s.log.Close())
	}
	return s, nil
}

// load restores the clock and the in-memory state of the parts from the index.
func (s *Store) load(r kv.Reader) error {
	if s.now == nil {
		now, err := runningTime(r)
		if err != nil {
			return err
		}
		s.now = now
	}

	for _, load := range []func(kv.Reader) error{s.Collector.load, s.Fence.load, s.Partitions.load, s.Resync.load} {
		if err := load(r); err != nil {
			return err
		}
	}
	return nil
}

// Claimed reports whether an index knows that the segments beside it are its own. One that
// is new does not.
func Claimed(idx kv.Store) (claimed bool, err error) {
	err = idx.View(func(r kv.Reader) error {
		_, claimed, err = index.Mark(r, markClaimed)
		return err
	})
	return claimed, err
}

// claim marks a new index as the one of these segments, before there is any.
// Under an index that is not theirs all blocks would seem dead, and compaction
// would delete them.
func claim(idx kv.Store, segments string) error {
	claimed, err := Claimed(idx)
	if err != nil || claimed {
		return err
	}
	files, err := glob.In(segments, "*")
	if err != nil || len(files) > 0 {
		return fault.New(fault.Corrupt, "%s holds blocks that are not in the index: restore the index. "+
			"Do not delete the segments: they may be the only copy", segments)
	}
	var b kv.Batch
	index.SetMark(&b, markClaimed, nil)
	return idx.Commit(&b)
}

// Close closes the files. Run has ended and no request is in progress.
func (s *Store) Close() (err error) {
	if s.index.Writable() == nil { // otherwise the next start replays the buffer
		err = s.buffer.Flush()
	}
	return errors.Join(err, s.log.Close())
}

// Writable is nil when a Put would be let in, else the error it would get.
func (s *Store) Writable() error { return s.writable() }

// Damaged reports whether the index has lost something that is not found again yet.
func (s *Store) Damaged() bool { return s.opts.Damaged() }

// DiskFailing says why no data directory is to be relied on for new blocks; nil
// while one is.
func (s *Store) DiskFailing() error { return s.log.Failing() }

// Traffic is the bytes that blocks were written and read with.
func (s *Store) Traffic() (written, read int64) { return s.log.Traffic() }

// Writes counts the writes and syncs of blocks that were begun since the store was opened.
func (s *Store) Writes() uint64 { return s.log.Writes() }

// Counters returns the live counters.
func (s *Store) Counters() *Counters { return &s.counters }

// Usage sums what the store holds.
type Usage struct {
	Blocks, LiveBytes, DeadBytes int64
	Segments                     int
	// Queued is the number of owners waiting to be verified.
	Queued int64
}

// Usage reads the sums.
func (s *Store) Usage() (u Usage, err error) {
	live, err := s.Inventory.usage()
	for _, seg := range s.log.Segments() {
		u.Segments++
		u.Blocks += live[seg.ID].LiveBlocks
		u.LiveBytes += live[seg.ID].LiveBytes
		u.DeadBytes += max(seg.HeldBytes-live[seg.ID].LiveBytes, 0)
	}
	u.Queued = s.Collector.queued.Load()
	return u, err
}

// Mark reads a named value of background work; nil when there is none.
func (s *Store) Mark(name string) (value []byte, err error) {
	err = s.index.View(func(r kv.Reader) error {
		value, _, err = index.Mark(r, name)
		return err
	})
	return value, err
}

// SetMark stores one.
func (s *Store) SetMark(ctx context.Context, name string, value []byte) error {
	return s.committer.Update(ctx, func(tx *kv.Tx) error {
		index.SetMark(tx, name, value)
		return nil
	})
}
