package badgerkv

import "hangar.example/hangar.git/shared/domain/fault"

// Shrink runs only if at least 1/shrinkDivisor of the store is above the last level of the LSM
// tree, where tombstones have not yet been merged with the values that they delete. This threshold
// bounds write amplification. Shrink also skips a store larger than maxShrinkBytes, because the
// compaction cannot be interrupted.
const (
	shrinkDivisor  = 8
	maxShrinkBytes = 2 << 30
)

// Shrink compacts the store to free the space of deleted and overwritten values. Badger compacts
// only when many new tables accumulate, which may never happen after a deletion. Errors: StorageFull
// if the new tables may not fit or an earlier commit failed, Internal. After an error the store's
// content is unchanged.
func (s *Store) Shrink() error {
	if len(s.Damage()) > 0 {
		return nil // a repair is in progress
	}
	if err := s.enter(); err != nil {
		return err
	}
	defer s.using.RUnlock()

	db := s.db.Load()
	var all, last int64
	for _, l := range db.Levels() {
		all += l.Size
		if l.Size > 0 && l.Level > 0 { // tables of level 0 overlap, so level 0 never counts as the last level
			last = l.Size
		}
	}

	if upper := all - last; upper == 0 || upper < all/shrinkDivisor || all > maxShrinkBytes {
		return nil
	}

	if err := s.room(0); err != nil { // start no compaction after a failed commit
		return err
	}
	if why := s.held.Load(); why != nil { // Flatten would wait for that compaction, and cannot be interrupted
		return fault.Wrap(fault.StorageFull, *why, "%s cannot be compacted", s.dir)
	}

	// Badger writes new tables before it deletes the old ones, and crashes if they do not fit. One
	// table of scattered keys can make it rewrite the whole store in one step.
	free, err := s.space.Free(all)
	if err != nil {
		return fault.Wrap(fault.Internal, err, "cannot determine the free space of %s", s.dir)
	}
	if free < all {
		return fault.New(fault.StorageFull, "compacting %s may take %d MiB, but its disk has %d MiB free: make room on it",
			s.dir, all>>20+1, free>>20)
	}
	return fault.Wrap(fault.Internal, db.Flatten(1), "shrink %s", s.dir)
}
