package badgerfile

import (
	"bytes"
	"os"
	"slices"
	"sync"

	"hangar.example/hangar.git/internal/osfile"
)

// view is a range of a file in memory. It is a copy, because Badger could not delete a table that
// has a second mapping.
type view struct {
	data   []byte
	offset int64
}

func openView(f *os.File, offset, length int64) (view, error) {
	v := view{data: make([]byte, length), offset: offset}
	_, err := f.ReadAt(v.data, offset)
	return v, err
}

// matchesFile returns an error unless the file, which Badger reads, still equals the copy.
func (v view) matchesFile(path string) error {
	f, err := osfile.Open(path, os.O_RDONLY)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // the file was only read

	buffer := viewBuffers.Get().(*[viewBufferBytes]byte)
	defer viewBuffers.Put(buffer)
	offset := v.offset
	for want := range slices.Chunk(v.data, viewBufferBytes) {
		got := buffer[:len(want)]
		if _, err := f.ReadAt(got, offset); err != nil {
			return err
		}
		if !bytes.Equal(got, want) {
			return errIndexChanged
		}
		offset += int64(len(want))
	}
	return nil
}

const viewBufferBytes = 256 << 10

var viewBuffers = sync.Pool{New: func() any { return new([viewBufferBytes]byte) }}

func (view) close() error { return nil }
