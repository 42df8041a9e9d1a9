package listindex

import (
	"bytes"
	"cmp"

	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/disk/kv"
)

// Iterate returns an iterator over the given lists of the index, merged in row order. The iterator
// yields the row keys that begin with the prefix, each with its index entry instead of the full
// row. Iterate reports false if the store has no complete index. Errors: Corrupt, and the errors of
// the store.
func Iterate(s kv.Reader, prefix []byte, lists ...record.List) (kv.Iterator, bool, error) {
	state, usable, err := readState(s)
	if !usable {
		return nil, false, err
	}

	all := make(mergeIterator, len(lists))
	for i, l := range lists {
		all[i].iterator = newIterator(s, state.Number, l, prefix)
	}
	if len(all) == 1 {
		return all[0].iterator, true, nil
	}
	return all, true, nil
}

// readState reads the state of the index, and reports whether the index covers all rows.
func readState(s kv.Reader) (state record.IndexState, usable bool, err error) {
	raw, found, err := s.Get(record.IndexStateKey())
	if err != nil || !found {
		return state, false, err
	}

	state, err = record.DecodeIndexState(raw)
	return state, err == nil && state.Phase != record.Filling, err
}

// mergeIterator merges several lists of the index in row order. The first element of the slice is
// the source of the current entry.
type mergeIterator []mergeSource

type mergeSource struct {
	*iterator
	valid bool // the iterator is positioned on an entry
}

// Next implements kv.Iterator.
func (t mergeIterator) Next() bool {
	for i := range t {
		if i == 0 || !t[i].begun {
			t[i].valid = t[i].Next()
		}
	}
	return t.choose()
}

// Seek implements kv.Iterator.
func (t mergeIterator) Seek(row []byte) bool {
	for i := range t {
		t[i].valid = t[i].Seek(row)
	}
	return t.choose()
}

func (t mergeIterator) choose() bool {
	for i := range t {
		if t[i].valid && (!t[0].valid || bytes.Compare(t[i].Key(), t[0].Key()) < 0) {
			t[0], t[i] = t[i], t[0]
		}
	}
	return t[0].valid && t.Err() == nil
}

func (t mergeIterator) Key() []byte            { return t[0].Key() }
func (t mergeIterator) Value() ([]byte, error) { return t[0].Value() }

// Err implements kv.Iterator.
func (t mergeIterator) Err() error {
	for i := range t {
		if err := t[i].Err(); err != nil {
			return err
		}
	}
	return nil
}

// Close implements kv.Iterator.
func (t mergeIterator) Close() {
	for i := range t {
		t[i].Close()
	}
}

// iterator is a kv.Iterator over one list of the index.
type iterator struct {
	store  kv.Reader
	index  uint64
	list   record.List
	prefix []byte // prefix of the wanted positions
	sheets kv.Iterator

	// These fields describe the key prefix (sheet) that is being read, which is known to hold all
	// entries with positions in [from, end).
	entries   kv.Iterator
	sheet     uint64
	from, end []byte
	key       []byte
	err       error
	begun     bool
}

func newIterator(s kv.Reader, index uint64, l record.List, prefix []byte) *iterator {
	return &iterator{
		store: s, index: index, list: l, prefix: record.IndexPosition(l, prefix),
		sheets: s.Iterate(record.SheetKey(index, nil)),
	}
}

// Next implements kv.Iterator.
func (i *iterator) Next() bool {
	if !i.begun {
		return i.seek(i.prefix)
	}
	return i.err == nil && i.skipFences(i.entries.Next())
}

// Seek implements kv.Iterator.
func (i *iterator) Seek(row []byte) bool {
	position := record.IndexPosition(i.list, row)
	if bytes.Compare(position, i.prefix) < 0 {
		position = i.prefix
	}
	return i.seek(position)
}

// seek moves to the first entry at or after the given position.
func (i *iterator) seek(position []byte) bool {
	i.begun = true
	if i.err != nil {
		return false
	}
	if i.entries == nil || bytes.Compare(position, i.from) < 0 || bytes.Compare(position, i.end) >= 0 {
		i.err = i.open(position)
		if i.err != nil {
			return false
		}
	}
	return i.skipFences(i.entries.Seek(record.EntryKey(i.sheet, position)))
}

// open switches to the key prefix (sheet) that holds the given position.
func (i *iterator) open(position []byte) error {
	if !i.sheets.Seek(append(record.SheetKey(i.index, position), 0)) {
		return cmp.Or(i.sheets.Err(), corrupt("the listing index lacks its last range"))
	}

	value, err := i.sheets.Value()
	if err != nil {
		return err
	}

	s, err := record.DecodeSheet(value)
	if err != nil {
		return err
	}

	i.from, i.end = position, bytes.Clone(record.SheetEnd(i.sheets.Key()))
	if i.entries != nil && i.sheet == s.Number {
		return nil
	}
	if i.entries != nil {
		i.entries.Close()
	}
	i.sheet, i.entries = s.Number, i.store.Iterate(record.EntryKey(s.Number, nil))
	return nil
}

// skipFences moves on to the next range for as long as the current entry is the end marker (fence)
// of a range. It reports whether the iterator ends up on an entry that begins with i.prefix.
func (i *iterator) skipFences(valid bool) bool {
	for valid {
		position := record.EntryPosition(i.entries.Key())
		value, err := i.entries.Value()
		if err != nil {
			i.err = err
			return false
		}
		if len(value) > 0 {
			return bytes.HasPrefix(position, i.prefix)
		}
		if i.pastPrefix(position) {
			return false
		}

		before := i.sheet
		i.err = i.open(bytes.Clone(position))
		if i.err == nil && i.sheet == before {
			i.err = corrupt("the listing index has an end marker inside a range")
		}
		if i.err != nil {
			return false
		}
		valid = i.entries.Seek(record.EntryKey(i.sheet, i.from))
	}
	i.err = i.entries.Err()
	return false
}

// pastPrefix reports whether the given position sorts after all positions that begin with i.prefix.
func (i *iterator) pastPrefix(position []byte) bool {
	return bytes.Compare(position, i.prefix) > 0 && !bytes.HasPrefix(position, i.prefix)
}

// Key implements kv.Iterator.
func (i *iterator) Key() []byte {
	i.key = record.RowAt(i.key, record.EntryPosition(i.entries.Key()))
	return i.key
}

// Value implements kv.Iterator.
func (i *iterator) Value() ([]byte, error) { return i.entries.Value() }

// Err implements kv.Iterator.
func (i *iterator) Err() error { return i.err }

// Close implements kv.Iterator.
func (i *iterator) Close() {
	i.sheets.Close()
	if i.entries != nil {
		i.entries.Close()
	}
}
