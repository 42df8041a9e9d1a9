package store

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/patience"
)

// uploadIdle is the time without a block after which an upload is flushed, in case its writer is gone.
const uploadIdle = time.Minute

var _ blockapi.Stager = (*Store)(nil)

// uploads tracks the owners that have staged blocks.
type uploads struct {
	mu      sync.Mutex // guards the rest
	byOwner map[blockapi.Owner]*upload
	perLane [segment.WriterLanes]int
}

type upload struct {
	lastUsed time.Duration // guarded by uploads.mu

	mu sync.Mutex // guards the rest; taken before uploads.mu
	batch
	closed bool
}

// lockUpload returns the owner's upload, locked. A new upload gets the least used lane.
func (s *Store) lockUpload(owner blockapi.Owner) *upload {
	for all := &s.uploads; ; {
		all.mu.Lock()
		u := all.byOwner[owner]
		if u == nil {
			lane := slices.Index(all.perLane[:], slices.Min(all.perLane[:]))
			u = &upload{batch: batch{store: s, lane: segment.Lane(lane)}}
			all.byOwner[owner] = u
			all.perLane[lane]++
		}
		u.lastUsed = s.now()
		all.mu.Unlock()
		if u.mu.Lock(); !u.closed {
			return u
		}
		u.mu.Unlock()
	}
}

// closeUpload flushes the owner's staged blocks, and frees its lane.
func (s *Store) closeUpload(ctx context.Context, owner blockapi.Owner) error {
	u := s.lockUpload(owner)
	defer u.mu.Unlock()
	err := u.flush(ctx)
	u.closed = true
	s.uploads.mu.Lock()
	defer s.uploads.mu.Unlock()
	delete(s.uploads.byOwner, owner)
	s.uploads.perLane[u.lane]--
	return err
}

// closeAbandoned closes the matching uploads. Their blocks are indexed, so that garbage collection
// decides about them, and a writer that is only slow can continue.
func (s *Store) closeAbandoned(ctx context.Context, match func(blockapi.Owner, *upload) bool) {
	s.uploads.mu.Lock()
	abandoned := maps.Clone(s.uploads.byOwner)
	maps.DeleteFunc(abandoned, func(o blockapi.Owner, u *upload) bool { return !match(o, u) })
	s.uploads.mu.Unlock()
	for owner := range abandoned {
		if err := s.closeUpload(ctx, owner); err != nil { // Commit reports the loss to the writer
			s.opts.Log.LogAttrs(ctx, slog.LevelWarn, "cannot store the blocks of an unfinished upload", slog.Any("error", err))
		}
	}
}

// closeIdleUploads runs until ctx ends. Then it closes all uploads, so that they survive a restart.
func (s *Store) closeIdleUploads(ctx context.Context) error {
	for patience.Sleep(ctx, uploadIdle) == nil {
		s.closeAbandoned(ctx, func(_ blockapi.Owner, u *upload) bool { return s.now()-u.lastUsed >= uploadIdle })
	}
	s.closeAbandoned(ctx, func(blockapi.Owner, *upload) bool { return true })
	return nil
}

// Stage implements blockapi.Stager.
func (s *Store) Stage(ctx context.Context, epoch uint64, owner blockapi.Owner, b blockapi.Block) error {
	if done, err := s.deduplicate(ctx, epoch, owner, b); done || err != nil {
		return err
	}
	u := s.lockUpload(owner)
	defer u.mu.Unlock()
	return u.add(ctx, owner, b)
}

// Commit implements blockapi.Stager. The answer comes from the index, not from the memory of what was
// staged. The epoch is checked after the flush, so a node that lists this one under a newer epoch
// sees every block for which Commit succeeds.
func (s *Store) Commit(ctx context.Context, epoch uint64, owner blockapi.Owner, hashes []object.Hash) (missing []object.Hash, err error) {
	if err := s.closeUpload(ctx, owner); err != nil {
		return nil, err
	}
	if err := s.fenced(epoch)(ctx, func(*kv.Tx) error { return nil }); err != nil {
		return nil, err
	}
	for _, h := range hashes {
		unreferenced, held, err := s.Lacking(h, []blockapi.Owner{owner})
		if err != nil {
			return nil, err
		}
		if !held || len(unreferenced) > 0 {
			missing = append(missing, h)
		}
	}
	return missing, nil
}
