package table

import (
	"bytes"
	"context"
	"maps"
	"slices"

	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Members returns what Settle last recorded, nil when the store is from before
// there was such a record.
func (t *Table) Members() (members []byte, err error) {
	err = t.store.View(func(r kv.Reader) error {
		b, _, err := r.Get(record.MembersKey())
		members = bytes.Clone(b)
		return err
	})
	return members, err
}

// lowsAtOnce is how many low marks are raised in one update, for which 4,096 are too many.
const lowsAtOnce = 1024

// Settle raises low marks, then adopts an epoch with 1<<bits partitions and records the
// node's membership in it, in one update: all of it is durable when nil is returned. Marks
// that are raised for nothing only refuse more.
func (t *Table) Settle(ctx context.Context, epoch uint64, bits uint8, members []byte, lows map[layout.Partition]register.Tag) error {
	if err := t.enter(); err != nil {
		return err
	}
	defer t.leave()
	for some := range slices.Chunk(slices.Collect(maps.Keys(lows)), lowsAtOnce) {
		err := t.writer.Update(ctx, func(tx *kv.Tx) error {
			for _, p := range some {
				if low := lows[p].Max(t.Low(p, bits)); !low.IsZero() {
					t.raiseLow(tx, p, bits, low)
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	var newest uint64
	d := *t.division.Load()
	split := d.Bits != bits // once in its life
	d.Bits = bits
	err := t.writer.Update(ctx, func(tx *kv.Tx) error {
		newest = max(epoch, t.fence.Load())
		t.adoptIn(tx, newest)
		tx.Set(record.MembersKey(), members)
		if split {
			tx.Set(record.BitsKey(), record.EncodeDivision(d))
		}
		return nil
	})
	if err == nil {
		if split {
			t.division.Store(&d)
		}
		raise(&t.adopted, newest)
	}
	return err
}

// dropLooks is how many rows are looked at for one Drop.
const dropLooks = 4096

// Drop removes up to limit rows that are in some slices, from at on, with all
// that is derived from them, and returns where to go on and whether nothing
// follows. Low marks stay. It is for partitions that the node holds no more:
// nothing may ask for their rows meanwhile.
func (t *Table) Drop(ctx context.Context, at Cursor, in *metaapi.Slices, limit int) (next Cursor, dropped int, end bool, err error) {
	if err := t.enter(); err != nil {
		return at, 0, false, err
	}
	defer t.leave()
	found, next, end, err := t.inSlices(at, in, limit)
	if err != nil || len(found) == 0 {
		return next, 0, end, err
	}
	err = t.commit(ctx, func(tx *ledger) error {
		dropped = 0
		for _, key := range found {
			ok, err := t.drop(tx, key)
			if err != nil {
				return err
			}
			if ok {
				dropped++
			}
		}
		return nil
	})
	if err != nil {
		return at, 0, false, err
	}
	return next, dropped, end, nil
}

// inSlices lists rows in some slices.
func (t *Table) inSlices(at Cursor, in *metaapi.Slices, limit int) (found []metaapi.RowKey, next Cursor, end bool, err error) {
	looks := 0
	next, end, err = t.rowsFrom(at, func(it kv.Iterator) (bool, error) {
		if looks == dropLooks || len(found) == limit {
			return false, nil
		}
		looks++
		key, err := record.ParseRowKey(it.Key())
		if err == nil && in.Has(record.Slice(key.Bucket, key.Key)) {
			found = append(found, key)
		}
		return true, err
	})
	return found, next, end, err
}

// drop removes a row. Runs on the committer's goroutine.
func (t *Table) drop(tx *ledger, key metaapi.RowKey) (bool, error) {
	c := change{key: key, row: record.RowKey(key), slice: record.Slice(key.Bucket, key.Key)}
	before, err := load(tx, c.row)
	if err != nil || before.IsZero() {
		return false, err
	}
	var gone record.Row
	tx.Delete(c.row)
	listVacant(tx, &c, before, &gone)
	return true, t.account(tx, c, before, &gone)
}
