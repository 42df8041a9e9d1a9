package snapshot

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Restore copies a snapshot to where there is nothing yet, durably. The directory is
// no node's before it is given an identity: until then a node refuses it. Errors:
// AlreadyExists (to is not empty), Denied, StorageFull.
func Restore(from, to string) error {
	switch entries, err := os.ReadDir(to); {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return fault.Wrap(fault.Denied, err, "read %s", to)
	case len(entries) > 0:
		return fault.New(fault.AlreadyExists, "%s is not empty: a snapshot is only restored to a new directory", to)
	}
	if err := os.MkdirAll(to, 0o700); err != nil {
		return fault.Wrap(fault.Denied, err, "make %s", to)
	}
	for _, sub := range []string{RowsDir, BodiesDir} {
		// Without links: the node will write to the files.
		if err := os.CopyFS(filepath.Join(to, sub), os.DirFS(filepath.Join(from, sub))); err != nil {
			return fault.Wrap(fault.StorageFull, err, "restore %s", from)
		}
	}
	// Others have heard of newer data, which is lost.
	if err := datadir.WriteRestored(filepath.Join(to, RowsDir)); err != nil {
		return err
	}
	err := syncTree(to)
	if err == nil {
		err = atomicfile.Sync(filepath.Dir(filepath.Clean(to)))
	}
	return fault.Wrap(fault.StorageFull, err, "restore %s", from)
}

// Empty creates a data directory without rows. Use Empty instead of Restore for a node that has
// neither data nor a snapshot left.
func Empty(to string) error {
	switch entries, err := os.ReadDir(to); {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return fault.Wrap(fault.Denied, err, "read %s", to)
	case len(entries) > 0:
		return fault.New(fault.AlreadyExists, "%s is not empty: move it away first", to)
	}
	rows := filepath.Join(to, RowsDir)
	err := os.MkdirAll(rows, 0o700)
	if err == nil {
		err = datadir.WriteRestored(rows) // otherwise rollback detection would keep the empty node from starting
	}
	if err == nil {
		err = syncTree(to)
	}
	return fault.Wrap(fault.Denied, err, "make %s", to)
}
