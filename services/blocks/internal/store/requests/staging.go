package requests

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/iolock"
	"hangar.example/hangar.git/services/blocks/internal/store/bookkeeping"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
)

// uploadIdle is the time without a block after which an upload is flushed, in case its writer is gone.
const uploadIdle = time.Minute

var _ blockapi.Stager = (*Stager)(nil)

// Stager batches the blocks of each running upload, so that they share one sync and one commit.
type Stager struct {
	storage    *storage.State
	fence      *bookkeeping.Fence
	inventory  *bookkeeping.Inventory
	writer     *Writer
	duplicates *duplicates

	mu      sync.Mutex // guards the rest
	byOwner map[blockapi.Owner]*upload
	perLane [segment.WriterLanes]int
}

// NewStager returns the Stager of a store.
func NewStager(st *storage.State, fence *bookkeeping.Fence, inventory *bookkeeping.Inventory, writer *Writer) *Stager {
	d := &duplicates{writer: writer, delayed: make(map[blockapi.Owner]map[object.Hash]bool)}
	return &Stager{storage: st, fence: fence, inventory: inventory, writer: writer, duplicates: d, byOwner: make(map[blockapi.Owner]*upload)}
}

type upload struct {
	lastUsed time.Duration // guarded by Stager.mu

	mu iolock.Mutex // guards the rest; taken before Stager.mu
	batch
	closed bool
}

// lockUpload returns the owner's upload, locked. A new upload gets the least used lane.
func (s *Stager) lockUpload(owner blockapi.Owner) *upload {
	for {
		s.mu.Lock()
		u := s.byOwner[owner]
		if u == nil {
			lane := slices.Index(s.perLane[:], slices.Min(s.perLane[:]))
			u = &upload{batch: batch{writer: s.writer, lane: segment.Lane(lane)}}
			s.byOwner[owner] = u
			s.perLane[lane]++
		}
		u.lastUsed = s.storage.Now()
		s.mu.Unlock()

		u.mu.Lock()
		if !u.closed {
			return u
		}
		u.mu.Unlock()
	}
}

// closeUpload flushes the owner's staged blocks, and frees its lane.
func (s *Stager) closeUpload(ctx context.Context, owner blockapi.Owner) error {
	u := s.lockUpload(owner)
	defer u.mu.Unlock()
	err := cmp.Or(u.flush(ctx), s.duplicates.flush(ctx, owner))
	u.closed = true
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.byOwner, owner)
	s.perLane[u.lane]--
	return err
}

// closeAbandoned closes the matching uploads. Their blocks are indexed, so that garbage collection
// decides about them, and a writer that is only slow can continue.
func (s *Stager) closeAbandoned(ctx context.Context, match func(blockapi.Owner, *upload) bool) {
	s.mu.Lock()
	abandoned := maps.Clone(s.byOwner)
	maps.DeleteFunc(abandoned, func(o blockapi.Owner, u *upload) bool { return !match(o, u) })
	s.mu.Unlock()
	for owner := range abandoned {
		if err := s.closeUpload(ctx, owner); err != nil { // Commit reports the loss to the writer
			s.storage.Options.Log.LogAttrs(ctx, slog.LevelWarn, "cannot store the blocks of an unfinished upload", slog.Any("error", err))
		}
	}
}

// CloseReleased closes the uploads of the versions that deletion hints name.
func (s *Stager) CloseReleased(ctx context.Context, hints []blockapi.Released) {
	s.closeAbandoned(ctx, func(o blockapi.Owner, _ *upload) bool {
		return slices.ContainsFunc(hints, func(r blockapi.Released) bool { return r.Version == o.Version })
	})
}

// WithoutDelayedReferences commits the delayed references of running uploads, and delays no others
// while drop runs.
func (s *Stager) WithoutDelayedReferences(ctx context.Context, drop func() error) error {
	return s.duplicates.suspend(ctx, drop)
}

// Uploads returns the number of open uploads.
func (s *Stager) Uploads() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.byOwner)
}

// CloseIdleUploads runs until ctx ends. Then it closes all uploads, so that they survive a restart.
func (s *Stager) CloseIdleUploads(ctx context.Context) error {
	err := s.storage.Options.Work.Repeat(ctx, "idle-uploads", work.Schedule{Period: uploadIdle}, func(ctx context.Context) error {
		s.closeAbandoned(ctx, func(_ blockapi.Owner, u *upload) bool { return s.storage.Now()-u.lastUsed >= uploadIdle })
		return nil
	})
	s.closeAbandoned(ctx, func(blockapi.Owner, *upload) bool { return true })
	return err
}

// Stage implements blockapi.Stager.
func (s *Stager) Stage(ctx context.Context, epoch uint64, owner blockapi.Owner, b blockapi.Block) error {
	refer := func() (bool, error) {
		u := s.lockUpload(owner) // closing it commits the reference
		defer u.mu.Unlock()
		return s.duplicates.add(ctx, owner, b.Hash)
	}
	if done, err := s.writer.deduplicate(ctx, epoch, owner, b, refer); done || err != nil {
		return err
	}
	u := s.lockUpload(owner)
	defer u.mu.Unlock()
	return u.add(ctx, owner, b)
}

// Commit implements blockapi.Stager. The answer comes from the index, not from the memory of what was
// staged. The epoch is checked after the flush, so a node that lists this one under a newer epoch
// sees every block for which Commit succeeds.
func (s *Stager) Commit(ctx context.Context, epoch uint64, owner blockapi.Owner, hashes []object.Hash) (missing []object.Hash, err error) {
	if err := s.closeUpload(ctx, owner); err != nil {
		return nil, err
	}
	if err := s.fence.Fenced(epoch)(ctx, func(*kv.Tx) error { return nil }); err != nil {
		return nil, err
	}

	for _, h := range hashes {
		unreferenced, held, err := s.inventory.Lacking(h, []blockapi.Owner{owner})
		if err != nil {
			return nil, err
		}
		if !held || len(unreferenced) > 0 {
			missing = append(missing, h)
		}
	}
	return missing, nil
}
