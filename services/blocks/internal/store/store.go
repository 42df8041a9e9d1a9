// Package store is one node's blocks: it puts the segments (bytes) and the
// index (who needs them) together and offers them as a blockapi.Node.
//
// The parts of a Store are in subpackages, each of which imports only earlier ones: storage,
// bookkeeping, indexing, requests, and then gc, compaction and rebuild.
//
// Write order of a Put: record appended → fsync → index and reference in one
// synced commit → nil. A crash before the commit leaves bytes that nothing
// remembers; the compaction takes them. Nothing is ever remembered that was
// not durable before. On a slow disk, a redo record replaces the commit's sync:
// see package indexing.
package store

import (
	"context"
	"errors"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/bookkeeping"
	"hangar.example/hangar.git/services/blocks/internal/store/compaction"
	"hangar.example/hangar.git/services/blocks/internal/store/gc"
	"hangar.example/hangar.git/services/blocks/internal/store/indexing"
	"hangar.example/hangar.git/services/blocks/internal/store/rebuild"
	"hangar.example/hangar.git/services/blocks/internal/store/requests"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/shared/disk/kv"
)

// Store holds the blocks of one node. It opens, connects and runs its parts, each of which has one
// job. A part refers only to parts that are listed before it, and never to the Store.
//
// All parts are safe for concurrent use. Changes make progress only while Run runs.
type Store struct {
	storage *storage.State

	// Bookkeeping.
	Inventory  *bookkeeping.Inventory
	Scanner    *bookkeeping.Scanner
	Fence      *bookkeeping.Fence
	Partitions *bookkeeping.Partitions
	Resync     *bookkeeping.ResyncQueue

	indexer *indexing.Indexer

	// Requests.
	Reader *requests.Reader
	Writer *requests.Writer
	Stager *requests.Stager
	Peer   *requests.Peer

	// Garbage collection.
	Guard     *gc.DeletionGuard
	Collector *gc.Collector
	Sweeper   *gc.Sweeper

	// Disk space.
	Compactor *compaction.Compactor
	Balancer  *compaction.Balancer

	// Index repair.
	Auditor   *rebuild.Auditor
	Rebuilder *rebuild.Rebuilder
}

// newStore connects the parts.
func newStore(st *storage.State) *Store {
	s := &Store{storage: st}

	s.Inventory = bookkeeping.NewInventory(st)
	s.Scanner = bookkeeping.NewScanner(st)
	s.Fence = bookkeeping.NewFence(st)
	s.Partitions = bookkeeping.NewPartitions(st)
	s.Resync = bookkeeping.NewResyncQueue(st, s.Inventory)

	s.indexer = indexing.NewIndexer(st, s.Resync)

	s.Reader = requests.NewReader(st, s.Resync)
	s.Writer = requests.NewWriter(st, s.Fence, s.Reader, s.indexer)
	s.Stager = requests.NewStager(st, s.Fence, s.Inventory, s.Writer)
	s.Peer = requests.NewPeer(st, requests.PeerDeps{
		Fence: s.Fence, Inventory: s.Inventory, Partitions: s.Partitions,
		Reader: s.Reader, Resync: s.Resync, Scanner: s.Scanner,
	})

	s.Guard = gc.NewDeletionGuard(st)
	s.Collector = gc.NewCollector(st, s.Guard, s.Stager)
	s.Sweeper = gc.NewSweeper(st, s.Collector)

	s.Compactor = compaction.NewCompactor(st, s.Inventory, s.Reader)
	s.Balancer = compaction.NewBalancer(st, s.Compactor, s.Inventory)

	s.Auditor = rebuild.NewAuditor(st, s.Resync)
	s.Rebuilder = rebuild.NewRebuilder(st, s.Auditor, s.Inventory)
	return s
}

// Close closes the files. Run has ended and no request is in progress.
func (s *Store) Close() (err error) {
	if s.storage.Index.Writable() == nil { // otherwise the next start replays the buffer
		err = s.storage.Buffer.Flush()
	}
	return errors.Join(err, s.storage.Volumes.Close())
}

// Writable is nil when a Put would be let in, else the error it would get.
func (s *Store) Writable() error { return s.storage.Writable() }

// Damaged reports whether the index has lost something that is not found again yet.
func (s *Store) Damaged() bool { return s.storage.Options.Damaged() }

// DiskFailing says why no data directory is to be relied on for new blocks; nil
// while one is.
func (s *Store) DiskFailing() error { return s.storage.Volumes.Failing() }

// Traffic is the bytes that blocks were written and read with.
func (s *Store) Traffic() (written, read int64) { return s.storage.Volumes.Traffic() }

// Writes counts the writes and syncs of blocks that were begun since the store was opened.
func (s *Store) Writes() uint64 { return s.storage.Volumes.Writes() }

// Counters returns the live counters.
func (s *Store) Counters() *storage.Counters { return &s.storage.Counters }

// NewScrubPass begins a scrub of the store.
func (s *Store) NewScrubPass() *requests.ScrubPass { return requests.NewScrubPass(s.Scanner, s.Reader) }

// Usage sums what the store holds.
type Usage struct {
	Blocks, LiveBytes, DeadBytes int64
	Segments                     int
	// Queued is the number of owners waiting to be verified.
	Queued int64
}

// Usage reads the sums.
func (s *Store) Usage() (u Usage, err error) {
	live, err := s.Inventory.UsageBySegment()
	for _, seg := range s.storage.Volumes.Segments() {
		u.Segments++
		u.Blocks += live[seg.ID].LiveBlocks
		u.LiveBytes += live[seg.ID].LiveBytes
		u.DeadBytes += max(seg.HeldBytes-live[seg.ID].LiveBytes, 0)
	}
	u.Queued = s.Collector.Queued()
	return u, err
}

// Mark reads a named value of background work; nil when there is none.
func (s *Store) Mark(name string) (value []byte, err error) {
	err = s.storage.Index.View(func(r kv.Reader) error {
		value, _, err = index.Mark(r, name)
		return err
	})
	return value, err
}

// SetMark stores one.
func (s *Store) SetMark(ctx context.Context, name string, value []byte) error {
	return s.storage.Committer.Update(ctx, func(tx *kv.Tx) error {
		index.SetMark(tx, name, value)
		return nil
	})
}
