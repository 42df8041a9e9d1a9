package loss

import (
	"context"
	"errors"

	"hangar.example/hangar.git/shared/blocks/blockapi"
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
	return lost, read(c.skipping(at, lost))
}

// skipping returns a store, for reads only, in which the lost pages are empty.
func (c checker) skipping(at versions.Location, lost versions.LostPages) versions.Store {
	rows := emptyPages{Rows: c.store.Rows, keys: map[metaapi.RowKey]bool{}}
	for id := range lost {
		rows.keys[record.PageKey(at.Bucket, at.Key, id)] = true
	}
	return versions.Store{Rows: rows, Now: c.store.Now}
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
	it := item{position: row, err: errLostHistory}
	for _, page := range lost {
		it.history = it.history.Plus(page.Counters)
	}
	return it
}

// DeleteHistory permanently removes the lost pages from an object's version history. Errors: as Delete.
func (f *Finder) DeleteHistory(ctx context.Context, at versions.Location) (deleted bool, err error) {
	if err := f.checkDeletable(ctx, at); err != nil {
		return false, err
	}

	c := f.strict()
	lost, err := c.store.FindLostPages(ctx, at)
	bucket := f.View().Bucket(at.Bucket)
	switch {
	case err != nil || len(lost) == 0 || bucket == nil:
		return false, err
	case bucket.ObjectLock != nil:
		return false, fault.New(fault.Denied, "the bucket has Object Lock, and the lost part of the version history of %q may have locked versions", at.Key)
	}

	// This comes first, because nothing would repeat it after the pages are gone.
	if err := c.deleteLostContentRows(ctx, at, lost); err != nil {
		return false, err
	}

	outcome, err := c.store.Update(ctx, at, func(change *versions.Change) error {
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
	return true, c.store.Tidy(ctx, outcome)
}

// deleteLostContentRows deletes the content rows of the versions on lost pages, if their blocks are lost
// too. Block nodes would keep reporting these blocks. A row with intact blocks may belong to a write in
// progress, and stays for the repair of leftovers.
func (c checker) deleteLostContentRows(ctx context.Context, at versions.Location, lost versions.LostPages) error {
	const unlimited = 1 << 30
	remaining, _, err := c.skipping(at, lost).List(ctx, at, nil, unlimited)
	if err != nil {
		return err
	}
	used := map[string]bool{}
	for i := range remaining {
		used[record.ContentOf(at.Bucket, at.Key, remaining[i].Version).Sub] = true
	}

	rows := metaapi.Range{Table: metaapi.Versions, Bucket: at.Bucket, Key: at.Key, Limit: metaapi.MaxScanLimit}
	for more := true; more; {
		page, err := c.store.Rows.Scan(ctx, rows)
		if err != nil {
			return err
		}

		for _, e := range page.Entries {
			rows.FromKey, rows.FromSub, rows.FromExcluded = e.Key, e.Sub, true
			if !record.IsContentSub(e.Sub) || used[e.Sub] {
				continue
			}
			if err := c.deleteContentRowIfLost(ctx, at, e.Sub); err != nil {
				return err
			}
		}
		more = page.More
	}
	return nil
}

func (c checker) deleteContentRowIfLost(ctx context.Context, at versions.Location, sub string) error {
	key := metaapi.RowKey{Table: metaapi.Versions, Bucket: at.Bucket, Key: at.Key, Sub: sub}
	row, err := c.store.Rows.Get(ctx, key)
	if lacksValue(row, err) {
		return nil // block nodes cannot report the blocks of such a row
	}
	if err != nil {
		return err
	}

	head, _, err := record.DecodeContent(row.Value)
	if err == nil {
		err = c.checkBody(ctx, at, &versions.Found{ObjectHead: head, Content: row.Value.Body})
	}
	if !fault.Is(err, fault.Corrupt) {
		return err
	}

	_, err = c.store.Rows.Update(ctx, key, func(current metaapi.Row) (*metaapi.Value, error) {
		if current.Op != row.Op { // a restore or a re-encryption has written other content
			return current.Value, nil
		}
		return nil, nil
	})
	if err == nil {
		c.Blocks.Release(ctx, blockapi.Released{Bucket: at.Bucket, Key: at.Key, Version: head.Version})
	}
	return err
}
