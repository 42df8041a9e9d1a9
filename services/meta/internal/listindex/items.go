package listindex

import (
	"bytes"
	"slices"

	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/disk/kv"
)

// maxLoaded bounds the positions that an ItemFinder holds in memory.
const maxLoaded = 4096

// ItemFinder finds the live K2V item next to a row, however many deleted items lie in between.
type ItemFinder struct {
	entries *iterator
	// loaded holds all positions from loadedFrom up to the argument of the last call of Before.
	loaded     [][]byte
	loadedFrom []byte
}

// FindItems returns a finder for the items whose row keys begin with the prefix, or false if the
// store has no complete index of items. The caller closes the finder. Errors: as Iterate.
func FindItems(s kv.Reader, prefix []byte) (*ItemFinder, bool, error) {
	state, usable, err := readState(s)
	if !usable || state.LacksItems {
		return nil, false, err
	}
	return &ItemFinder{entries: newIterator(s, state.Number, record.LiveItems, prefix), loadedFrom: record.LastPosition()}, true, nil
}

// Close releases the finder's iterators.
func (f *ItemFinder) Close() { f.entries.Close() }

// After returns the key of the first live item after the given row key, or nil if there is none.
func (f *ItemFinder) After(row []byte) ([]byte, error) {
	if !f.entries.Seek(append(slices.Clip(row), 0)) {
		return nil, f.entries.Err()
	}
	return bytes.Clone(f.entries.Key()), nil
}

// Before returns the key of the last live item before the given row key, or nil if there is none.
// The arguments of successive calls must descend.
func (f *ItemFinder) Before(row []byte) ([]byte, error) {
	end := record.IndexPosition(record.LiveItems, row)
	for {
		if n, _ := slices.BinarySearchFunc(f.loaded, end, bytes.Compare); n > 0 {
			return record.RowAt(nil, f.loaded[n-1]), nil
		}

		if bytes.Compare(f.loadedFrom, end) < 0 {
			end = f.loadedFrom
		}
		if bytes.Compare(end, f.entries.prefix) <= 0 {
			return nil, nil
		}
		if err := f.load(end); err != nil {
			return nil, err
		}
	}
}

// load reads the positions from the start of a range up to, but excluding, end. It reads forwards,
// because no fence would stop a reverse iterator at the start of the range.
func (f *ItemFinder) load(end []byte) (err error) {
	f.loaded = f.loaded[:0]
	if f.loadedFrom, err = f.rangeStart(end); err != nil {
		return err
	}

	for more := f.entries.seek(f.loadedFrom); more; more = f.entries.Next() {
		position := record.IndexPosition(record.LiveItems, f.entries.Key())
		if bytes.Compare(position, end) >= 0 {
			break
		}
		if len(f.loaded) == maxLoaded {
			f.loaded = f.loaded[:0]
			f.loadedFrom = position
		}
		f.loaded = append(f.loaded, position)
	}
	return f.entries.Err()
}

// rangeStart returns the last boundary between ranges before end, but no less than the prefix.
func (f *ItemFinder) rangeStart(end []byte) ([]byte, error) {
	boundaries := f.entries.store.IterateReverse(record.SheetKey(f.entries.index, f.entries.prefix))
	defer boundaries.Close()

	for more := boundaries.Seek(record.SheetKey(f.entries.index, end)); more; more = boundaries.Next() {
		if start := record.SheetEnd(boundaries.Key()); !bytes.Equal(start, end) {
			return bytes.Clone(start), nil
		}
	}
	return f.entries.prefix, boundaries.Err()
}
