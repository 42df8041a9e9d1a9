package badgerkv

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/dgraph-io/badger/v4"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Where Badger keeps what is not yet in a table, and its log of large values, in
// which this package keeps none.
const (
	memSuffix = ".mem"
	logSuffix = ".vlog"
)

// Sync makes every commit that has returned durable, which matters with NoSync.
// Badger's own Sync does so only for the memory table that takes writes now, not
// for those that wait to be written out. A failure makes the store refuse
// commits: the kernel may have dropped the pages, and a second Sync would hide
// that. Errors: Internal.
//
// A commit is in the write-ahead log of a memory table, which is a file that
// Badger maps, or in a table: Badger syncs a table, and the manifest that names
// it, before it removes the log that the table was made from. So a log that is
// gone needs no sync, and the directory, synced last, names whatever is left.
func (s *Store) Sync() error {
	if err := s.failed.Load(); err != nil {
		return *err
	}
	err := s.syncFiles()
	if err != nil {
		err = fault.Wrap(fault.Internal, err, "sync %s", s.dir)
		s.failed.CompareAndSwap(nil, &err)
	}
	return err
}

func (s *Store) syncFiles() error {
	syncPath := atomicfile.Sync
	if s.opt.Disk != nil {
		syncPath = s.opt.Disk.Sync
	}

	logs, err := filesWithSuffix(s.dir, memSuffix)
	if err != nil {
		return err
	}
	for _, path := range logs {
		if err := syncPath(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return syncPath(s.dir)
}

// filesWithSuffix returns the paths of the files in dir whose names end in suffix, sorted.
// filepath.Glob would treat brackets in dir as a pattern, and find nothing.
func filesWithSuffix(dir, suffix string) (paths []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if filepath.Ext(e.Name()) == suffix {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths, err
}

// removeEmpty removes what Badger refuses to open although nothing is in it: logs of
// large values and the file of keys for encryption, which are never used and may be
// damaged, and empty logs. These a power loss leaves when a file's name reached the
// disk and its length did not, or when a log that is no longer needed was emptied but
// not yet removed. No commit is in them: a log has its full length before anything is
// written to it, and a sync of its content covers the length.
func removeEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		unused := filepath.Ext(e.Name()) == logSuffix || e.Name() == badger.KeyRegistryFileName
		if !unused && filepath.Ext(e.Name()) != memSuffix {
			continue
		}
		info, err := os.Lstat(filepath.Join(dir, e.Name())) // on Windows, the size in a listing may be stale
		if err == nil && info.Mode().IsRegular() && (unused || info.Size() == 0) {
			err = os.Remove(filepath.Join(dir, e.Name()))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// drain writes out what a crash left of memory tables that were larger than those
// of today, or may have been. Badger would put it into tables of today's size and
// end the process when it does not fit.
func drain(bo badger.Options) error {
	logs, err := filesWithSuffix(bo.Dir, memSuffix)
	if err != nil {
		return err
	}
	var largest int64
	for _, name := range logs {
		info, err := os.Stat(name)
		if err != nil {
			return err
		}
		// A log has twice the size of its table, until it is recovered.
		if n := info.Size(); n != 2*bo.MemTableSize {
			largest = max(largest, n)
		}
	}
	if largest == 0 {
		return nil
	}
	db, err := badger.Open(bo.WithMemTableSize(max(2*largest, bo.MemTableSize)))
	if err != nil {
		return err
	}
	return db.Close()
}

// persistCommit completes a commit that Badger alone does not make durable. The caller holds
// committing.
func (s *Store) persistCommit() error {
	if s.opt.NoSync || msyncIsDurable && s.opt.Disk == nil {
		return nil
	}
	return s.syncFiles()
}
