package loss

import (
	"context"
	"errors"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// This file handles lost pages of version histories. Only the number and total size of their versions are
// known, so the lost pages of one object are listed and deleted together.

var errLostHistory = fault.New(fault.Corrupt, "a part of the version history is lost")

// readHistory calls read with the checker's store. If that fails because of lost pages, it calls read
// again with a store that skips them, and returns them.
func (c checker) readHistory(ctx context.Context, at versions.Location, read func(versions.Store) error) (versions.LostPages, error) {
	err := read(c.store)
	if !fault.Is(err, fault.Corrupt) {
		return nil, err
	}

	lost, err := c.store.FindLostPages(ctx, at)
	if err != nil {
		return nil, err
	}
	return lost, read(c.skipping(at, lost).store)
}

// skipping returns a checker that reads the lost pages as empty. It must not change versions.
func (c checker) skipping(at versions.Location, lost versions.LostPages) checker {
	if len(lost) == 0 {
		return c
	}

	rows := emptyPages{Rows: c.store.Rows, keys: map[metaapi.RowKey]bool{}}
	for id := range lost {
		rows.keys[record.PageKey(at.Bucket, at.Key, id)] = true
	}
	c.store.Rows = rows
	return c
}

type emptyPages struct {
	metaapi.Rows
	keys map[metaapi.RowKey]bool
}

func (e emptyPages) Get(ctx context.Context, key metaapi.RowKey) (metaapi.Row, error) {
	if e.keys[key] {
		return metaapi.Row{Value: &metaapi.Value{Body: new(record.HistoryPage).Append(nil)}}, nil
	}
	return e.Rows.Get(ctx, key)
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
