package table

import (
	"bytes"

	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// LiveRow is a row with a value, as this node holds it.
type LiveRow struct {
	Key  metaapi.RowKey
	Head []byte
}

// liveLooks is how many rows are looked at for one Live.
const liveLooks = 4096

// Live lists rows with a value in the tables from first to last: up to limit of
// them from at on, where to go on, and whether nothing follows.
func (t *Table) Live(at Cursor, first, last metaapi.Table, limit int) (found []LiveRow, next Cursor, end bool, err error) {
	if err := t.enter(); err != nil {
		return nil, at, false, err
	}
	defer t.leave()
	if at == nil {
		at = record.TablePrefix(first)
	}
	looks, pastLast := 0, false
	next, end, err = t.rowsFrom(at, func(it kv.Iterator) (bool, error) {
		key, err := record.ParseRowKey(it.Key())
		if err != nil {
			return false, err
		}
		if pastLast = key.Table > last; pastLast {
			return false, it.Err()
		}
		if looks == liveLooks || len(found) == limit {
			return false, nil
		}
		looks++
		peek, err := valueAt(it, record.DecodePeek)
		if err == nil && peek.Live {
			found = append(found, LiveRow{Key: key, Head: bytes.Clone(peek.Head)})
		}
		return true, err
	})
	return found, next, end || pastLast && err == nil, err
}

// rowsFrom visits the rows from the cursor on, until visit fails or returns false for a row. The next
// page begins with that row. A nil cursor means the first row.
func (t *Table) rowsFrom(at Cursor, visit func(kv.Iterator) (bool, error)) (next Cursor, end bool, err error) {
	if at == nil {
		at = record.RowPrefix()
	}
	next = bytes.Clone(at)
	err = t.store.View(func(r kv.Reader) error {
		it := r.Iterate(record.RowPrefix())
		defer it.Close()
		for more := it.Seek(at); more; more = it.Next() {
			if taken, err := visit(it); err != nil || !taken {
				return err
			}
			next = append(append(next[:0], it.Key()...), 0)
		}
		end = it.Err() == nil
		return it.Err()
	})
	return next, end, err
}

// KeyCursor is where the rows of a table and bucket begin whose Key is not before one, for
// Live.
func KeyCursor(t metaapi.Table, b object.BucketID, key string) Cursor {
	return record.ScanPrefix(t, b, key)
}

// RowCursor is behind a row.
func RowCursor(k metaapi.RowKey) Cursor { return append(record.RowKey(k), 0) }
