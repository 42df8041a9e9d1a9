package badgerfile

import (
	"errors"
	"os"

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

// refresh reads the range again.
func (v view) refresh(path string) error {
	f, err := osfile.Open(path, os.O_RDONLY)
	if err != nil {
		return err
	}
	_, err = f.ReadAt(v.data, v.offset)
	return errors.Join(err, f.Close())
}

func (view) close() error { return nil }
