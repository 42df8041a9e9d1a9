package store

import (
	"math"
	"time"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/layout"
)

// indexCache caches the results of the index queries that background workers poll, until the next
// commit.
type indexCache struct {
	usage        kv.Seen[map[segment.ID]index.Usage]
	sweep        kv.Seen[sweepState]
	queued       kv.Seen[bool]
	wanted       kv.Seen[bool]
	firstMissing kv.Seen[[]hash]
	// digests caches the digests of all partitions, indexed by the ring's number of partition bits.
	digests [layout.MaxBits + 1]kv.Seen[[]blockapi.Digest]
}

// sweepState is the progress of the garbage collector's sweep over all manifests (owners). The
// field `after` is the last manifest that the running sweep has checked, or zero if no sweep is
// running. The field `begun` is the start time of the latest sweep.
type sweepState struct {
	after index.OwnerID
	begun time.Duration
}

// usage returns the live blocks and bytes of each segment.
func (s *Store) usage() (map[segment.ID]index.Usage, error) {
	return s.cached.usage.Get(s.committer, func() (live map[segment.ID]index.Usage, err error) {
		err = s.index.View(func(r kv.Reader) error {
			live, err = index.Segments(r)
			return err
		})
		return live, err
	})
}

// hasQueued reports whether the garbage collector's queue holds any manifest, even one that is not
// due yet. The caller holds the mutex c.checking.
func (c *collector) hasQueued() (some bool, err error) {
	return c.store.cached.queued.Get(c.store.committer, func() (bool, error) {
		err = c.store.index.View(func(r kv.Reader) error {
			first, err := index.Due(r, c.from, math.MaxInt64, 1)
			some = len(first) > 0
			return err
		})
		return some, err
	})
}

// hasWanted reports whether the resync queue holds any block, even one that is not due yet.
func (s *Store) hasWanted() (some bool, err error) {
	return s.cached.wanted.Get(s.committer, func() (bool, error) {
		err = s.index.View(func(r kv.Reader) error {
			due, wait, err := index.WantedDue(r, 0, 1)
			some = len(due) > 0 || wait > 0
			return err
		})
		return some, err
	})
}
