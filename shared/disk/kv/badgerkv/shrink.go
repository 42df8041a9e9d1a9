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
// if the new tables may not fit, Internal. After an error the store's content is unchanged.
func (s *Store) Shrink() error {
	if len(s.Damage()) > 0 {
		return nil // a repair is in progress
	}
	if err := s.enter(); err != nil {
		return err
	}
	defer s.using.RUnlock()

	db := s.db.Load()
	var all, last, firstStep int64
	for _, l := range db.Levels() {
		all += l.Size
		if l.Level == 0 || l.IsBaseLevel {
			firstStep += l.Size
		}
		if l.Size > 0 && l.Level > 0 { // tables of level 0 overlap, so level 0 never counts as the last level
			last = l.Size
		}
	}

	if upper := all - last; upper == 0 || upper < all/shrinkDivisor || all > maxShrinkBytes {
		return nil
	}

	// Badger writes new tables before it deletes the old ones, and crashes if they do not fit. The
	// first step merges level 0 into the base level. Each later step merges one table with those
	// below it, which are fewer than shrinkDivisor on average.
	laterStep := shrinkDivisor * db.Opts().BaseTableSize
	if err := s.room(min(all, max(firstStep, laterStep))); err != nil {
		return err
	}
	return fault.Wrap(fault.Internal, db.Flatten(1), "shrink %s", s.dir)
}
