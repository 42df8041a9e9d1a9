package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"hangar.example/hangar.git/internal/osfile"
)

// evictBinaries drops the files in dir from the page cache, so that each is read from disk as after
// a boot. A binary that was just built or copied is cached in large folios, and a process that
// touches one byte of a folio has all of it counted as resident.
func evictBinaries(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil // starting a binary later gives a more helpful error
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if info, failed := os.Stat(path); failed == nil && info.Mode().IsRegular() {
			err = errors.Join(err, evict(path))
		}
	}
	return err
}

// evictTree drops all files under dir from the page cache.
func evictTree(dir string) error {
	return filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			err = evict(path)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil // a running server has removed it
		}
		return err
	})
}

func evict(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	// Dirty pages cannot be dropped.
	err = f.Sync()
	osfile.DropCache(f, 0, 0)
	return errors.Join(err, f.Close())
}
