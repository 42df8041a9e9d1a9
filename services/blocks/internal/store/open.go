package store

import (
	"errors"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/disk/kv"
)

// Open opens the blocks in the main directory dir and those that opts name, whose
// index is idx. The caller closes idx after the Store.
func Open(dir string, idx storage.Index, opts storage.Options) (*Store, error) {
	st, err := storage.New(idx, opts)
	if err != nil {
		return nil, err
	}

	idx = st.Index
	opts = st.Options
	s := newStore(st)
	if err := storage.Claim(idx, volume.SegmentsOf(dir)); err != nil {
		return nil, err
	}
	if err := index.Migrate(idx); err != nil {
		return nil, err
	}
	dirs, err := directories(dir, idx, opts)
	if err != nil {
		return nil, err
	}
	durable, err := s.Rebuilder.IndexedEnds(idx, dirs)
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
	opts.Segments.Uncut = opts.Damaged() || s.Inventory.HasGaps()
	s.storage.Volumes, err = volume.Open(dirs, opts.Segments, durable)
	if err != nil {
		return nil, err
	}
	if err := s.indexer.Replay(s.Partitions.Load); err != nil {
		return nil, errors.Join(err, s.storage.Volumes.Close())
	}
	return s, nil
}

// load restores the clock and the in-memory state of the parts from the index.
func (s *Store) load(r kv.Reader) error {
	if err := s.storage.LoadClock(r); err != nil {
		return err
	}

	for _, load := range []func(kv.Reader) error{s.Collector.Load, s.Fence.Load, s.Partitions.Load, s.Resync.Load} {
		if err := load(r); err != nil {
			return err
		}
	}
	return nil
}
