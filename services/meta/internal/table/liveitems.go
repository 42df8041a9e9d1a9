package table

import (
	"cmp"

	"hangar.example/hangar.git/services/meta/internal/listindex"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// stepsBeforeSeek is the number of consecutive deleted items from which a lookup in the listing
// index is cheaper than stepping on.
const stepsBeforeSeek = 16

// liveItemReader is a snapshot whose iterators skip deleted K2V items. It serves one pass over the
// rows that its finder covers.
type liveItemReader struct {
	kv.Reader
	finder *listindex.ItemFinder
}

// Iterate implements kv.Reader.
func (r liveItemReader) Iterate(prefix []byte) kv.Iterator {
	return &liveItemIterator{Iterator: r.Reader.Iterate(prefix), nextLive: r.finder.After}
}

// IterateReverse implements kv.Reader.
func (r liveItemReader) IterateReverse(prefix []byte) kv.Iterator {
	return &liveItemIterator{Iterator: r.Reader.IterateReverse(prefix), nextLive: r.finder.Before}
}

type liveItemIterator struct {
	kv.Iterator
	nextLive func(row []byte) ([]byte, error)
	err      error
}

// Next implements kv.Iterator.
func (i *liveItemIterator) Next() bool { return i.skipDeleted(i.Iterator.Next()) }

// Seek implements kv.Iterator.
func (i *liveItemIterator) Seek(key []byte) bool { return i.skipDeleted(i.Iterator.Seek(key)) }

// Err implements kv.Iterator.
func (i *liveItemIterator) Err() error { return cmp.Or(i.err, i.Iterator.Err()) }

// skipDeleted moves on until the current row is a live item, and reports whether there is one.
func (i *liveItemIterator) skipDeleted(valid bool) bool {
	for steps := 0; valid; steps++ {
		row, err := valueAt(i.Iterator, record.DecodePeek)
		if err != nil {
			i.err = err
			return false
		}
		if row.Live && metaapi.IsLiveItem(row.Head) {
			return true
		}
		if steps < stepsBeforeSeek {
			valid = i.Iterator.Next()
			continue
		}

		var next []byte
		next, i.err = i.nextLive(i.Key())
		valid = next != nil && i.Iterator.Seek(next)
	}
	return false
}
