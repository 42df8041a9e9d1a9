package loss

import (
	"context"
	"errors"

	"hangar.example/hangar.git/shared/domain/fault"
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

// DeleteHistory permanently removes the lost pages from an object's version history. Errors: as Delete.
func (f *Finder) DeleteHistory(ctx context.Context, at versions.Location) (deleted bool, err error) {
	if err := f.checkDeletable(ctx, at); err != nil {
		return false, err
	}

	store := f.strict().store
	lost, err := store.FindLostPages(ctx, at)
	bucket := f.View().Bucket(at.Bucket)
	switch {
	case err != nil || len(lost) == 0 || bucket == nil:
		return false, err
	case bucket.ObjectLock != nil:
		return false, fault.New(fault.Denied, "the bucket has Object Lock, and the lost part of the version history of %q may have locked versions", at.Key)
	}

	outcome, err := store.Update(ctx, at, func(change *versions.Change) error {
		dropped, err := change.DropPages(lost)
		if err == nil && !dropped {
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
