package badgerfile

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"sort"
	"sync"

	"github.com/dgraph-io/badger/v4/fb"
	"github.com/dgraph-io/badger/v4/options"
	"github.com/dgraph-io/badger/v4/y"

	"hangar.example/hangar.git/internal/osfile"
)

// Index is the index of a table file. It holds no file descriptor, and except on Windows it shares
// its memory with Badger's mapping of the file. Its methods panic if the file was truncated or a
// page is unreadable, so they are called inside Guarded. A lookup fails if corruption may have misled
// the same lookup in Badger.
type Index struct {
	path   string
	view   view
	sums   indexSums
	parsed *fb.TableIndex
}

// OpenIndex opens and verifies the index of the table at path.
func OpenIndex(path string) (*Index, error) {
	f, err := osfile.Open(path, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // the file was only read

	offset, length, sum, err := readFooter(f)
	if err != nil {
		return nil, err
	}
	x := &Index{path: path}
	if x.view, err = openView(f, offset, length); err != nil {
		return nil, err
	}

	err = Guarded(func() error {
		x.parsed = fb.GetRootAsTableIndex(x.view.data, 0)
		if err := checkSum(x.view.data, sum); err != nil {
			return err
		}
		x.sums = newIndexSums(x.parsed)
		return checkSum(x.view.data, sum) // in case it has changed meanwhile
	})
	if err != nil {
		return nil, errors.Join(err, x.Close())
	}
	return x, nil
}

// Close releases the index's memory.
func (x *Index) Close() error { return x.view.close() }

// MayContain reports whether the table's Bloom filter matches the key.
func (x *Index) MayContain(key []byte) (bool, error) {
	if err := x.view.matchesFile(x.path); err != nil {
		return false, err
	}
	return x.sums.mayContain(x.parsed, y.Hash(key))
}

// Blocks returns the number of blocks in the table.
func (x *Index) Blocks() int { return x.sums.blocks }

// FirstKey returns the first key of block i. The result is valid until Close.
func (x *Index) FirstKey(i int) []byte {
	var at fb.BlockOffset
	x.parsed.Offsets(&at, i)
	return y.ParseKey(at.KeyBytes())
}

// Covering returns the first and the last block that may hold a key of the inclusive range
// [from, to]. A nil upper bound means that the range is unbounded.
//
// It verifies their entries and the next one. That also verifies Badger's binary search for from,
// because a search that a corrupt entry misleads ends beside that entry.
func (x *Index) Covering(from, to []byte) (first, last int, err error) {
	if err := x.view.matchesFile(x.path); err != nil {
		return 0, 0, err
	}

	n := x.Blocks()
	met := false
	begin := sort.Search(n, func(i int) bool {
		order := bytes.Compare(x.FirstKey(i), from)
		met = met || order == 0
		return order >= 0
	})
	first = max(begin-1, 0)
	last = first
	if met { // Badger also compares versions, so its search may have turned the other way there
		last = max(first, sort.Search(n, func(i int) bool { return bytes.Compare(x.FirstKey(i), from) > 0 })-1)
	}

	for last+1 < n && (to == nil || bytes.Compare(x.FirstKey(last+1), to) <= 0) {
		last++
	}
	return first, last, x.sums.verifyEntries(x.parsed, first, last+1)
}

// VerifyBlocks reads the blocks from first to last, and verifies their checksums.
func (x *Index) VerifyBlocks(first, last int) error {
	f, err := osfile.Open(x.path, os.O_RDONLY)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // the file was only read

	buffers := blockBuffers.Get().(*Table)
	defer blockBuffers.Put(buffers)
	buffers.file, buffers.index, buffers.compression = f, x.parsed, options.Snappy
	for i := first; i <= last && err == nil; i++ {
		_, err = buffers.block(i)
	}
	return err
}

// blockBuffers holds Tables for their buffers.
var blockBuffers = sync.Pool{New: func() any { return new(Table) }}

// Inaccessible reports whether an error of this package says nothing about the file's content,
// because the file exists but could not be opened or mapped. The usual causes are wrong permissions
// and limits of the process.
func Inaccessible(err error) bool {
	var failed *fs.PathError
	return errors.As(err, &failed) && failed.Op != "read" && !errors.Is(err, fs.ErrNotExist)
}
