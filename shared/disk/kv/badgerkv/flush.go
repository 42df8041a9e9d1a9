package badgerkv

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/dgraph-io/badger/v4"

	"hangar.example/hangar.git/shared/disk/kv"
)

// rotationKey is reserved. Deleting it is a commit that changes nothing.
const rotationKey = "\x00rotate"

// StartFlush starts to write all earlier commits to tables, where they survive the corruption of a
// memtable's log. Reads and commits continue meanwhile. The function check returns nil once the
// tables are written, and a Sync then makes their names durable. Errors: those of Commit.
func (s *Store) StartFlush() (check func() error, err error) {
	if err := s.Writable(); err != nil {
		return nil, err
	}

	log, version, err := s.rotateMemtable()
	if err != nil {
		return nil, err
	}
	return func() error { return s.checkFlushed(log, version) }, nil
}

// rotateMemtable queues the current memtable for flushing, and returns its log file and its highest
// version. Badger's public calls that flush, Close and DropPrefix, block all reads. So the memtable
// is declared full, and a commit makes Badger replace it.
func (s *Store) rotateMemtable() (log string, version uint64, err error) {
	if err := s.enter(); err != nil {
		return "", 0, err
	}
	defer s.using.RUnlock()
	s.committing.Lock()
	defer s.committing.Unlock()

	// The first commit makes sure that the memtable is not empty, and so has a version.
	var noop kv.Batch
	noop.Delete([]byte(rotationKey))
	if err := s.commitLocked(&noop); err != nil {
		return "", 0, err
	}

	db := s.db.Load()
	log = memtableLog(db).Fd.Name()
	version = memtableField(db, "maxVersion").Uint()
	memtableField(db, "opt", "MemTableSize").SetInt(0)
	return log, version, s.commitLocked(&noop)
}

// checkFlushed returns nil if the memtable with the given log and highest version is in a table.
// Badger flushes memtables in order. Either sign alone could fail to appear: an open iterator keeps
// the log, and a compaction may drop the highest version.
func (s *Store) checkFlushed(log string, version uint64) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.using.RUnlock()

	tables, err := s.tables()
	if err != nil {
		return err
	}
	if slices.ContainsFunc(tables, func(t badger.TableInfo) bool { return t.MaxVersion >= version }) {
		return nil
	}
	if _, err := os.Stat(log); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errors.New("the memtable has not been written to a table")
}
