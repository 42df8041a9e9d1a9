//go:build unix

package badgerfile

import (
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// view is a range of a file in memory.
type view struct{ data, mapping []byte }

func openView(f *os.File, offset, length int64) (view, error) {
	skip := offset % int64(os.Getpagesize())
	mapping, err := unix.Mmap(int(f.Fd()), offset-skip, int(skip+length), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return view{}, &fs.PathError{Op: "mmap", Path: f.Name(), Err: err}
	}
	return view{data: mapping[skip:], mapping: mapping}, nil
}

// matchesFile returns nil, because a mapping follows its file.
func (view) matchesFile(string) error { return nil }

func (v view) close() error { return unix.Munmap(v.mapping) }
