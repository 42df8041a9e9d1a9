// Package store is one node's blocks: it puts the segments (bytes) and the
// index (who needs them) together and offers them as a blockapi.Node.
//
// Write order of a Put: record appended → fsync → index and reference in one
// synced commit → nil. A crash before the commit leaves bytes that nothing
// remembers; the compaction takes them. Nothing is ever remembered that was
// not durable before.
package store

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockcodec"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/span"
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
	// Verifier decides whether an owner lives.
	Verifier blockapi.Verifier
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
	if o.Buffers == nil {
		o.Buffers = &blockcodec.Buffers{}
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	return o
}

// Store is the blocks of one node. Safe for concurrent use. Changes make
// progress only while Run runs.
type Store struct {
	opts      Options
	index     Index
	committer *kv.Committer
	log       *volume.Set
	codec     *blockcodec.Codec
	now       func() time.Duration
	gc        *collector
	// gaps: some blocks are nowhere.
	gaps    atomic.Bool
	epoch   epochs
	members members
	wanted  wanted
	workers workers
	uploads uploads
	cached  indexCache
	// window is when the sweep begins.
	window func() work.Window

	// compacting is held while a segment is rewritten; it guards stuck and given:
	// what lives in the segments that cannot be emptied, and in those that gave
	// back what was dead; and solid: the directories whose disks take nothing back.
	compacting   sync.Mutex
	stuck, given map[segment.ID]int64
	solid        map[volume.Slot]bool
	// The compaction's own: when it last ended, and the index was last shrunk.
	compacted, shrunk time.Time

	counters Counters
}

var (
	_ blockapi.Node   = (*Store)(nil)
	_ blockapi.Opener = (*Store)(nil)
)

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
	s := &Store{opts: opts, index: idx, committer: kv.NewCommitterFor(idx, index.MaxChangeBytes), codec: codec, now: opts.Clock,
		stuck: make(map[segment.ID]int64), given: make(map[segment.ID]int64), solid: make(map[volume.Slot]bool)}
	s.uploads.byOwner = make(map[blockapi.Owner]*upload)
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
	durable, err := s.indexedEnds(idx, dirs)
	if err != nil {
		return nil, err
	}
	err = idx.View(func(r kv.Reader) error {
		if s.now == nil {
			s.now, err = runningTime(r)
		}
		if err == nil {
			s.gc, err = newCollector(s, r)
		}
		if err == nil {
			err = s.load(r)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := s.employ(opts.Work); err != nil {
		return nil, err
	}
	// A last segment that was missing and has returned must be closed, so that compaction recovers its blocks.
	opts.Segments.Uncut = opts.Damaged() || s.gaps.Load()
	s.log, err = volume.Open(dirs, opts.Segments, durable)
	return s, err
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
func (s *Store) Close() error { return s.log.Close() }

// Writable is nil when a Put would be let in, else the error it would get.
func (s *Store) Writable() error {
	if err := s.log.Writable(); err != nil {
		return err
	}
	return s.index.Writable()
}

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

func (s *Store) touch(owner blockapi.Owner) index.Touch {
	return index.Touch{Owner: owner, Now: s.now(), Coarse: min(s.opts.Grace/10, s.opts.Settled)}
}

// Put implements blockapi.Node.
func (s *Store) Put(ctx context.Context, epoch uint64, owner blockapi.Owner, b blockapi.Block) error {
	if done, err := s.deduplicate(ctx, epoch, owner, b); done || err != nil {
		return err
	}
	return s.write(ctx, s.fenced(epoch), owner, b)
}

// deduplicate validates a put, and completes it with a reference if an intact copy is stored.
func (s *Store) deduplicate(ctx context.Context, epoch uint64, owner blockapi.Owner, b blockapi.Block) (done bool, err error) {
	if err := s.epoch.check(epoch); err != nil { // before the work
		s.counters.OldEpochs.Add(1)
		return false, err
	}
	if err := s.codec.Verify(b); err != nil {
		return false, err
	}
	if err := s.Writable(); err != nil {
		return false, err
	}
	s.counters.Puts.Add(1)
	if intact, err := s.Intact(ctx, b.Hash); err != nil || !intact {
		return false, err
	}
	if missing, err := s.refer(ctx, s.fenced(epoch), owner, []object.Hash{b.Hash}); err != nil || len(missing) > 0 {
		return false, err
	}
	s.counters.Known.Add(1)
	return true, nil
}

// write stores a block, in place of any older copy.
func (s *Store) write(ctx context.Context, commit commit, owner blockapi.Owner, b blockapi.Block) error {
	at, err := s.durably(ctx, b, volume.Placement{Version: owner.Version})
	if err != nil {
		return err
	}
	defer s.log.Settle(at)
	return s.indexRecords(ctx, commit, newPending(owner, b, at))
}

// durably writes a block's record and makes it durable. The caller settles it.
// Where a directory turns out not to sync, the next one is tried: what may lie
// in the first is remembered by nobody.
func (s *Store) durably(ctx context.Context, b blockapi.Block, p volume.Placement) (segment.Location, error) {
	var failed error
	for range s.log.Len() {
		at, err := s.append(ctx, b, p)
		if err != nil && failed != nil {
			err = fault.Wrap(fault.KindOf(err), errors.Join(failed, err), "after a directory failed")
		}
		if err != nil {
			return segment.Location{}, err
		}
		_, syncing := span.Start(ctx, "segment.sync")
		err = s.log.Sync(at)
		syncing.End(err)
		if err == nil {
			return at, nil
		}
		s.log.Settle(at)
		failed = err
	}
	return segment.Location{}, failed
}

// append writes a block's record, not yet durable. The caller settles it.
func (s *Store) append(ctx context.Context, b blockapi.Block, p volume.Placement) (segment.Location, error) {
	_, writing := span.Start(ctx, "segment.append")
	at, err := s.log.Append(b, p)
	writing.Int("hangar.bytes", int64(len(b.Data)))
	writing.End(err)
	return at, err
}

// Get implements blockapi.Node.
func (s *Store) Get(ctx context.Context, h object.Hash) (blockapi.Block, error) {
	s.counters.Gets.Add(1)
	return s.reading(ctx, h, nil)
}

// Open implements blockapi.Opener.
func (s *Store) Open(ctx context.Context, h object.Hash) (_ blockapi.Stored, err error) {
	_, opening := span.Start(ctx, "segment.open")
	defer func() { opening.End(err) }()
	known, found, err := s.find(h)
	if err == nil && !found {
		err = s.unknown(h)
	}
	if err != nil {
		return blockapi.Stored{}, err
	}
	f, err := s.log.Open(known.Location)
	if err != nil {
		return blockapi.Stored{}, err
	}
	s.counters.Gets.Add(1)
	return blockapi.Stored{
		Block: blockapi.Block{Hash: h, PlainBytes: known.PlainBytes, Encoding: known.Encoding},
		File:  f, Offset: known.Offset, Bytes: known.StoredBytes, Checksum: known.Checksum,
	}, nil
}

// Verify reads a block and holds everything that is known of it against its
// content: the index entry, the record's header, the hash. It returns the size as
// stored. What is wrong is counted and queued, to be replaced by the copy of
// another node. Errors: NotFound, Corrupt.
func (s *Store) Verify(ctx context.Context, h object.Hash) (storedBytes int64, err error) {
	var verified segment.Location
	b, err := s.reading(ctx, h, func(b blockapi.Block, at segment.Location) error {
		verified = at
		if err := s.log.Check(segment.Entry{Location: at, Hash: h, Encoding: b.Encoding, PlainBytes: b.PlainBytes}); err != nil {
			return err
		}
		if err := s.codec.Verify(b); err != nil {
			return fault.Wrap(fault.Corrupt, err, "block %s", h)
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	storedBytes = int64(len(b.Data))
	s.opts.Buffers.Put(b.Data)
	return storedBytes, s.recordVerified(ctx, h, verified)
}

// reading reads a block that passes a check, nil for none.
func (s *Store) reading(ctx context.Context, h object.Hash, check func(blockapi.Block, segment.Location) error) (blockapi.Block, error) {
	// A compaction may move the block between the look-up and the read, but
	// hardly again and again.
	var at segment.Location
	for range 10 {
		if err := ctx.Err(); err != nil {
			return blockapi.Block{}, err
		}
		var b blockapi.Block
		var err error
		b, at, err = s.read(ctx, h)
		if err == nil && check != nil {
			if err = check(b, at); err != nil {
				s.opts.Buffers.Put(b.Data)
				b = blockapi.Block{}
			}
		}
		if !errors.Is(err, segment.ErrGone) {
			if fault.Is(err, fault.Internal) && at != (segment.Location{}) {
				// The disk does not give it back: as bad as a wrong one.
				err = fault.Wrap(fault.Corrupt, err, "block %s cannot be read", h)
			}
			if fault.Is(err, fault.Corrupt) && !s.liesAt(h, at) {
				continue // its place was given back to the disk while it was read
			}
			if fault.Is(err, fault.Corrupt) {
				s.counters.CorruptReads.Add(1)
				s.opts.Log.LogAttrs(ctx, slog.LevelError, "a stored block is corrupt",
					slog.String("block", h.String()), slog.Any("error", err))
				s.recordUnreadable(ctx, h, at)
			}
			return b, err
		}
	}
	s.recordUnreadable(ctx, h, at)
	return blockapi.Block{}, fault.New(fault.Corrupt, "block %s: its segment is missing", h)
}

// read looks for a block once, and says where.
func (s *Store) read(ctx context.Context, h object.Hash) (blockapi.Block, segment.Location, error) {
	_, look := span.Start(ctx, "badger.get")
	known, found, err := s.find(h)
	look.End(err)
	if err != nil {
		return blockapi.Block{}, segment.Location{}, err
	}
	if !found {
		return blockapi.Block{}, segment.Location{}, s.unknown(h)
	}
	buf := s.opts.Buffers.Get(int(known.StoredBytes))
	_, reading := span.Start(ctx, "segment.read")
	reading.Int("hangar.bytes", known.StoredBytes)
	err = s.log.Read(known.Location, buf)
	reading.End(err)
	if err != nil {
		s.opts.Buffers.Put(buf)
		return blockapi.Block{}, known.Location, err
	}
	return blockapi.Block{Hash: h, PlainBytes: known.PlainBytes, Encoding: known.Encoding, Data: buf}, known.Location, nil
}

// unknown is the error for a block that the index does not know.
func (s *Store) unknown(h object.Hash) error {
	if s.opts.Damaged() {
		return fault.New(fault.Unavailable, "the index is being repaired, and block %s is not found yet", h)
	}
	return fault.New(fault.NotFound, "no block %s", h)
}

func (s *Store) find(h object.Hash) (b index.Block, found bool, err error) {
	err = s.index.View(func(r kv.Reader) error {
		b, found, err = index.FindBlock(r, h)
		return err
	})
	return b, found, err
}

// liesAt reports whether the index still says that a block is at a place, or
// cannot say.
func (s *Store) liesAt(h object.Hash, at segment.Location) bool {
	now, found, err := s.find(h)
	return err != nil || found && now.Location == at
}

// Reference implements blockapi.Node. It refuses blocks that are known to be missing, and reads the
// others only while the index is being rebuilt.
func (s *Store) Reference(ctx context.Context, epoch uint64, owner blockapi.Owner, hashes []object.Hash) ([]object.Hash, error) {
	return s.reference(ctx, epoch, owner, hashes, s.opts.Damaged())
}

// reference references blocks, and returns the ones that it could not. With verify, it references
// only Intact blocks.
func (s *Store) reference(ctx context.Context, epoch uint64, owner blockapi.Owner, hashes []object.Hash, verify bool) (missing []object.Hash, err error) {
	if err := s.epoch.check(epoch); err != nil {
		s.counters.OldEpochs.Add(1)
		return nil, err
	}
	if verify {
		if hashes, missing, err = s.splitIntact(ctx, hashes); err != nil {
			return nil, err
		}
	}
	for some := range slices.Chunk(hashes, index.MaxChange) {
		part, err := s.refer(ctx, s.fenced(epoch), owner, some)
		if err != nil {
			return nil, err
		}
		missing = append(missing, part...)
	}
	return missing, nil
}

// refer references known blocks in one commit, and returns the unknown and missing ones.
func (s *Store) refer(ctx context.Context, commit commit, owner blockapi.Owner, hashes []object.Hash) (missing []object.Hash, err error) {
	err = commit(ctx, func(tx *kv.Tx) error {
		missing, err = index.Refer(tx, s.touch(owner), hashes)
		return err
	})
	return missing, err
}

// Release implements blockapi.Node.
func (s *Store) Release(_ context.Context, r blockapi.Released) {
	if r.Manifest.IsZero() { // not only a part of an upload
		s.gc.activity.endWrite(r.Version)
	}
	s.gc.hint(r)
}

// Reading implements blockapi.Node.
func (s *Store) Reading(_ context.Context, versions []object.VersionID) {
	s.gc.activity.recordReads(versions, s.now())
}

// Usage sums what the store holds.
type Usage struct {
	Blocks, LiveBytes, DeadBytes int64
	Segments                     int
	// Queued is the number of owners waiting to be verified.
	Queued int64
}

// Usage reads the sums.
func (s *Store) Usage() (u Usage, err error) {
	live, err := s.usage()
	for _, seg := range s.log.Segments() {
		u.Segments++
		u.Blocks += live[seg.ID].LiveBlocks
		u.LiveBytes += live[seg.ID].LiveBytes
		u.DeadBytes += max(seg.HeldBytes-live[seg.ID].LiveBytes, 0)
	}
	u.Queued = s.gc.queued.Load()
	return u, err
}
