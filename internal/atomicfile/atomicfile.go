// Package atomicfile replaces files atomically and durably. After a crash or a power loss, a path
// has either its old content or its new content in full.
//
// New content is written to a hidden file in the same directory, synced, and renamed. After the
// rename, the directory is synced. Files have mode 0600, since many of them hold secrets.
package atomicfile

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"hangar.example/hangar.git/internal/osfile"
)

// tempSuffix is the suffix of temporary file names.
const tempSuffix = ".tmp"

// File is a temporary file that holds the new content for a path. The path is untouched until
// Commit.
type File struct {
	*os.File
	path string
}

// Create creates a temporary file for the new content of path. The caller should defer Discard.
func Create(path string) (*File, error) {
	f, err := os.CreateTemp(filepath.Dir(path), tempPrefix(path)+"*"+tempSuffix)
	if err != nil {
		return nil, err
	}
	return &File{f, path}, nil
}

func tempPrefix(path string) string { return "." + filepath.Base(path) + "." }

// Commit durably replaces the path with the new content.
func (f *File) Commit() error {
	if err := f.Rename(); err != nil {
		return err
	}
	return Sync(filepath.Dir(f.path))
}

// Rename is like Commit, but does not sync the directory. Rename is for callers that write many
// files into one directory and call Sync once. Until the directory is synced, a power loss may
// restore the old content.
func (f *File) Rename() error { return f.place(osfile.Rename) }

func (f *File) place(move func(from, to string) error) error {
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return err
	}
	return move(f.Name(), f.path)
}

// Discard removes the temporary file. After Commit, Discard has no effect.
func (f *File) Discard() {
	_ = f.Close()           // closed already, or the content is not wanted
	_ = os.Remove(f.Name()) // RemoveLeftovers cleans up after a failure
}

// Write replaces the content of path with data.
func Write(path string, data []byte) error { return write(path, data, osfile.Rename) }

// WriteNew is like Write, but never replaces an existing file. If two processes race, one process
// creates the file and the other gets fs.ErrExist. The created file is durable when either call
// returns.
func WriteNew(path string, data []byte) error { return write(path, data, moveNew) }

func write(path string, data []byte, move func(from, to string) error) error {
	f, err := Create(path)
	if err != nil {
		return err
	}
	defer f.Discard()

	if _, err := f.Write(data); err != nil {
		return err
	}
	placed := f.place(move)
	if placed != nil && !errors.Is(placed, os.ErrExist) {
		return placed
	}
	if err := Sync(filepath.Dir(path)); err != nil {
		return err
	}
	return placed
}

// Sync makes the content of a file, or the entries of a directory, durable.
func Sync(path string) error {
	if err := osfile.Sync(path); err != nil {
		return fmt.Errorf("sync %s: %w", path, err)
	}
	return nil
}

// RemoveLeftovers removes the temporary files that crashes left for path. No other process may be
// writing the path.
func RemoveLeftovers(path string) error {
	dir := filepath.Dir(path)
	entries, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if name := e.Name(); strings.HasPrefix(name, tempPrefix(path)) && strings.HasSuffix(name, tempSuffix) {
			err = errors.Join(err, os.Remove(filepath.Join(dir, name)))
		}
	}
	return err
}
