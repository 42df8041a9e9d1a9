package loss

import (
	"context"
	"errors"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// This file handles lost pages of version histories. Only the number and total size of their versions are
// known, so the lost pages of one object are listed and deleted together.

var errLostHistory = fault.New(fault.Corrupt, "a part of the version history is lost")

// skipping returns a checker that reads the lost pages as empty. It must not change versions.
func (c checker) skipping(at versions.Location, lost versions.LostPages) checker {
	c.store = c.store.Skipping(at, lost)
	return c
}

func historyItem(row position, lost versions.LostPages) item {
	return item{position: row, lostPages: lost, err: errLostHistory}
}

// DeleteHistory gives up the lost pages of an object's version history. Their versions whose content rows
// have survived are kept under new ids.
// Errors: as Delete.
func (f *Finder) DeleteHistory(ctx context.Context, at versions.Location) (deleted bool, err error) {
	if err := f.checkDeletable(ctx, at); err != nil {
		return false, err
	}

	store := f.strict().store
	lost, err := store.FindLostPages(ctx, at)
	bucket := f.View().Bucket(at.Bucket)
	if err != nil || len(lost) == 0 || bucket == nil {
		return false, err
	}

	contents, err := store.ContentHeads(ctx, at)
	if err != nil {
		return false, err
	}

	outcome, err := store.Update(ctx, at, func(change *versions.Change) error {
		rebuilt, err := change.RebuildPages(lost, contents, substituteLocks(bucket.ObjectLock))
		if err == nil && !rebuilt {
			return errReadOnly
		}
		return err
	})
	switch {
	case errors.Is(err, errReadOnly):
		return false, nil
	case err != nil:
		return false, err
	}
	return true, store.Tidy(ctx, outcome)
}

// substituteLocks replaces the lost locks of a version with a legal hold, and with the bucket's default
// retention from the time of its write. lock is nil for a bucket without Object Lock.
func substituteLocks(lock *setting.ObjectLock) func(*record.ObjectHead) record.Attributes {
	return func(h *record.ObjectHead) record.Attributes {
		if lock == nil {
			return record.Attributes{}
		}
		locks := record.Attributes{Hold: record.Held}
		if lock.Default == nil {
			return locks
		}

		locks.Retention = record.Retention{Mode: record.Governance, Until: lock.Default.From(h.Modified)}
		if lock.Default.Mode == setting.Compliance {
			locks.Retention.Mode = record.Compliance
		}
		return locks
	}
}
