package listindex

import (
	"bytes"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// stepRows is the maximum number of rows that one call of Step indexes, and also the maximum number
// of old entries that one call deletes.
const stepRows = 512

// Step does a bounded amount of maintenance, and reports whether there was any work. It builds a
// missing or invalid index, deletes the entries of previous indexes, and compacts ranges with many
// dead entries. Rows may change freely between steps.
func (r *Index) Step(tx *kv.Tx) (done bool, err error) {
	exists, err := r.load(tx)
	if err == nil && exists && r.replacement != 0 && r.state.Number == r.replacement {
		r.replacement = 0
		r.invalid.Store(false)
	}

	switch {
	case err != nil && !fault.Is(err, fault.Corrupt):
		return false, err
	case err != nil || !exists || r.invalid.Load():
		return true, r.replaceIndex(tx)
	}

	switch r.state.Phase {
	case record.Filling:
		return true, r.fill(tx)
	case record.Clearing:
		return true, r.clear(tx)
	}

	for len(r.toCompact) > 0 {
		end := r.toCompact[0]
		r.toCompact = r.toCompact[1:]
		i := r.rangeAt(end) - 1
		if i < 0 || !bytes.Equal(r.ranges[i].end, end) {
			continue
		}
		r.ranges[i].queued = false
		if !r.needsCompaction(&r.ranges[i]) {
			continue
		}
		return true, r.compact(tx, i)
	}
	return false, nil
}

// replaceIndex abandons the current index and starts a rebuild. The next call of Step clears the
// invalid flag if this transaction was committed.
func (r *Index) replaceIndex(tx *kv.Tx) error {
	if err := r.startRebuild(tx); err != nil {
		return err
	}
	r.replacement = r.state.Number
	return nil
}

// Claim stores the id of the process that maintains the index from now on. The callback reports
// whether the previously stored maintainer was the last process to use the store. If the callback
// returns false, another process has changed rows without updating the index, so Claim starts a
// rebuild. It also does so if an older release has built the index without the store's K2V items.
func (r *Index) Claim(tx *kv.Tx, last func(maintainer uint64) bool, maintainer uint64) error {
	exists, err := r.load(tx)
	if err != nil && !fault.Is(err, fault.Corrupt) {
		return err
	}
	if err != nil || !exists || !last(r.state.Maintainer) || r.state.LacksItems && mayHaveItems(tx) {
		if err := r.startRebuild(tx); err != nil {
			return err
		}
	}
	r.state.LacksItems = false
	r.state.Maintainer = maintainer
	r.saveState(tx)
	patience.Wake(r.due)
	return nil
}

// mayHaveItems reports whether the store has a K2V item, or cannot read their table.
func mayHaveItems(tx *kv.Tx) bool {
	found := false
	err := tx.Walk(record.RowPrefix(), record.TablePrefix(metaapi.Items), record.TablePrefix(metaapi.Items+1), func(_, _ []byte) (bool, error) {
		found = true
		return false, nil
	})
	return found || err != nil
}

// fill indexes the next batch of rows.
func (r *Index) fill(tx *kv.Tx) error {
	n, size := 0, 0
	cursor := r.state.Cursor
	r.state.Cursor = nil
	err := tx.Walk(record.RowPrefix(), append(record.RowPrefix(), cursor...), prefixEnd(record.RowPrefix()), func(key, value []byte) (bool, error) {
		if n == stepRows || size > r.budget {
			return false, nil
		}

		row, err := record.Decode(value)
		if err != nil {
			return false, err
		}
		if l := record.ListOf(metaapi.Table(key[1]), row); l != record.Unlisted {
			entry := l.Entry(row)
			r.setEntry(tx, record.IndexPosition(l, key), entry, false)
			size += len(key) + len(entry) + opBytes
		}

		n++
		cursor = append(append(make([]byte, 0, len(key)), key[1:]...), 0)
		return true, nil
	})
	if err != nil {
		r.raw = "" // the cached state no longer matches the store
		return err
	}

	if n < stepRows && size <= r.budget {
		r.state.Phase, cursor = record.Clearing, nil
	}
	r.state.Cursor = cursor
	r.saveState(tx)
	return nil
}

// clear deletes the next batch of entries and range records that belong to previous indexes.
func (r *Index) clear(tx *kv.Tx) error {
	cursor, n := r.state.Cursor, 0
	for _, old := range [][2][]byte{
		{record.EntryPrefix(), record.EntryKey(r.state.Number, nil)},
		{record.SheetPrefix(), record.SheetKey(r.state.Number, nil)},
	} {
		prefix, end := old[0], old[1]
		from := prefix
		if bytes.Compare(cursor, from) > 0 {
			from = cursor
		}
		if bytes.Compare(from, end) >= 0 {
			continue
		}

		err := tx.Walk(prefix, from, end, func(key, _ []byte) (bool, error) {
			if n == stepRows {
				return false, nil
			}
			n++
			cursor = bytes.Clone(key)
			tx.Delete(cursor)
			return true, nil
		})
		if err != nil {
			return err
		}
	}

	r.state.Cursor = cursor
	if n < stepRows {
		r.state.Phase, r.state.Cursor = record.Complete, nil
	}
	r.saveState(tx)
	return nil
}

func corrupt(what string) error { return fault.New(fault.Corrupt, "%s", what) }
