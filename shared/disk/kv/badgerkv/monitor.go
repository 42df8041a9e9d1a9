package badgerkv

import (
	"bytes"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/options"
	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/badger/v4/y"

	"hangar.example/hangar.git/shared/disk/kv/badgerkv/badgerfile"
	"hangar.example/hangar.git/shared/domain/fault"
)

// requestScan asks the monitor goroutine, without blocking, to scan the tables for corruption.
func (s *Store) requestScan() {
	s.suspect.Store(true)
	select {
	case s.scanRequests <- struct{}{}:
	default: // a scan is already pending
	}
}

// scanPause is the minimum time between two corruption scans, because each scan reads all tables.
const scanPause = time.Second

// monitor runs until Close, and reopens the store when necessary. Reopening replaces corrupt
// tables, and restores files that another process has removed.
func (s *Store) monitor() {
	defer close(s.stopped)
	tick := time.NewTicker(rescueEvery)
	defer tick.Stop()

	var intactAt time.Time // the directory's modification time when all files were last present
	for {
		select {
		case <-s.stop:
			return
		case <-tick.C:
			intactAt = s.rescue(intactAt)
			continue
		case <-s.scanRequests:
		}

		if s.containDamage() {
			s.reopen(nil)
		}
		select {
		case <-s.stop:
			return
		case <-time.After(scanPause):
		}
	}
}

// containDamage scans the tables, and reports whether any table is corrupt. A compaction silently
// drops everything after a corrupt block, so containDamage makes sure that no such loss goes
// unnoticed. The keys of the corrupt block are recorded as lost. The table's later keys are
// committed again, so that newer tables hold them.
func (s *Store) containDamage() (damaged bool) {
	s.containing.Lock()
	defer s.containing.Unlock()
	s.suspect.Store(false)

	tables, err := s.tables()
	if err != nil { // reopening the store finds out which table is corrupt
		s.opt.Log.Error("the index of a table cannot be read", "dir", s.dir, "error", err)
		s.containments.Add(1)
		return true
	}

	for _, t := range tables {
		if s.damaged[t.ID] {
			damaged = true
			continue
		}

		path := table.NewFilename(t.ID, s.dir)
		file, err := s.openTable(t)
		if badgerfile.Inaccessible(err) {
			s.opt.Log.Error("a table cannot be checked", "error", err)
			continue
		}
		if err != nil {
			if s.hasTable(t.ID) {
				s.opt.Log.Error("a table cannot be read: its keys are lost until they are recovered from other nodes", "file", path, "error", err)
				s.damaged[t.ID], damaged = true, true
				s.recordLoss(path, Damage{From: y.ParseKey(t.Left), To: y.ParseKey(t.Right), Version: t.MaxVersion})
			}
			continue
		}

		bad, found := damageOf(file, path, y.ParseKey(t.Right), s.opt.Log)
		if len(bad) > 0 && s.hasTable(t.ID) {
			s.damaged[t.ID], damaged = true, true
			// Record the whole rest of the table as lost first, and narrow the range only after the
			// rewrite has succeeded.
			s.recordLoss(path, Damage{From: found[0].From, To: y.ParseKey(t.Right), Version: t.MaxVersion})
			if s.rewriteFrom(file, slices.Min(slices.Collect(maps.Keys(bad))), bad, found) {
				s.recordLoss(path, found...)
			}
		}
		_ = file.Close() // the file was only read
	}

	if damaged {
		// Fail all reads in progress. The snapshots of these reads do not include the rewritten keys,
		// so the reads could miss entries that a compaction now drops.
		s.containments.Add(1)
	}
	return damaged
}

func (s *Store) openTable(t badger.TableInfo) (*badgerfile.Table, error) {
	return badgerfile.OpenTable(table.NewFilename(t.ID, s.dir), options.Snappy)
}

// tables lists Badger's tables, and may be called while Badger is closing. The call fails if the
// index of a table cannot be read.
func (s *Store) tables() (all []badger.TableInfo, err error) {
	if db := s.db.Load(); db != nil {
		err = badgerfile.Guarded(func() error { all = db.Tables(); return nil })
	}
	return all, err
}

// hasTable reports whether a table still exists, rather than having been compacted away. In case of
// doubt the result is true.
func (s *Store) hasTable(id uint64) bool {
	tables, err := s.tables()
	return err != nil || slices.ContainsFunc(tables, func(t badger.TableInfo) bool { return t.ID == id })
}

// recordLoss records the lost key ranges of a table, replacing any earlier entries for that table.
func (s *Store) recordLoss(path string, found ...Damage) {
	s.damaging.Lock()
	defer s.damaging.Unlock()
	all := damages(slices.DeleteFunc(slices.Clone(s.Damage()), func(d Damage) bool { return d.File == filepath.Base(path) }))
	for _, d := range found {
		d.File = filepath.Base(path)
		d.Found = time.Now()
		all = append(all, d)
	}
	if err := s.setDamage(all); err != nil {
		s.damage.Store(&all)
		s.opt.Log.Error("cannot record the lost keys of a damaged table", "dir", s.dir, "error", err)
	}
}

// rewriteBatchKeys is the approximate number of keys that are rewritten in one batch. Other commits
// wait during a batch.
const rewriteBatchKeys = 128

// rewriteFrom commits and syncs the current values of the keys in a table's intact blocks, beginning
// with the given block. The result is true on success.
func (s *Store) rewriteFrom(t *badgerfile.Table, first int, bad map[int]bool, lost damages) (done bool) {
	if s.nearWriteStall() {
		return false
	}

	var (
		keys [][]byte
		err  error
	)

	for i := first; i < t.Blocks(); i++ {
		if bad[i] {
			continue
		}

		err = t.Keys(i, func(key []byte) {
			if len(keys) == 0 || !bytes.Equal(keys[len(keys)-1], key) {
				keys = append(keys, key)
			}
		})
		if err != nil {
			break
		}
		if len(keys) >= rewriteBatchKeys {
			if err = s.rewrite(keys, lost); err != nil {
				break
			}
			keys = keys[:0]
		}
	}

	if err == nil {
		err = s.rewrite(keys, lost)
	}
	if err == nil {
		err = s.syncFiles()
	}
	if err != nil {
		s.opt.Log.Error("cannot rewrite the keys after a damaged block: they are lost too", "dir", s.dir, "error", err)
	}
	return err == nil
}

// nearWriteStall reports whether level 0 has so many tables that Badger may soon block writes until
// a compaction ends. A blocked write could deadlock, because the compaction may be waiting for
// containDamage.
func (s *Store) nearWriteStall() bool {
	n := 0
	tables, err := s.tables()
	for _, t := range tables {
		if t.Level == 0 {
			n++
		}
	}
	return err != nil || n > s.db.Load().Opts().NumLevelZeroTablesStall*2/3
}

// rewrite commits the current values of keys again, except for keys in the lost ranges.
func (s *Store) rewrite(keys [][]byte, lost damages) error {
	s.committing.Lock()
	defer s.committing.Unlock()

	for len(keys) > 0 {
		n := 0
		err := s.update(func(r *reader) (size int, err error) {
			for ; n < len(keys) && size < s.MaxBatchBytes()/2 && err == nil; n++ {
				if lost.between(keys[n], keys[n]) == nil {
					var wrote int
					wrote, err = rewriteKey(r, keys[n])
					size += wrote
				}
			}
			return size, err
		})
		if err != nil {
			return err
		}
		keys = keys[n:]
	}
	return nil
}

// update commits the changes of a repair, which reads and writes in r.txn and returns a bound of the
// bytes that it wrote. The caller holds committing.
func (s *Store) update(repair func(r *reader) (bytes int, err error)) error {
	if err := s.needRoom(min(s.opt.MemTableBytes, s.opt.ReserveBytes/4)); err != nil {
		return err
	}

	r := s.newReader(true)
	defer r.txn.Discard()
	bytes, err := repair(r)
	if err == nil {
		err = s.allocateLog(int64(bytes))
	}
	if err == nil {
		err = r.txn.Commit()
	}
	if err == nil {
		s.followLog(int64(bytes))
	}
	return err
}

// rewriteKey writes the current value of a key again, or a tombstone if the key does not exist. The
// result is an estimate of the bytes written.
func rewriteKey(r *reader, key []byte) (wrote int, err error) {
	item, err := r.item(key)
	if err != nil {
		return 0, err
	}
	if item == nil {
		return len(key) + 128, r.txn.Delete(key)
	}
	value, err := item.ValueCopy(nil)
	if err != nil {
		return 0, err
	}
	return len(key) + len(value) + 128, r.txn.Set(key, value)
}

// openTries limits the attempts to reopen a damaged store.
const openTries = 3

// reopen closes Badger and opens it again, which replaces corrupt tables. Other calls wait
// meanwhile, and running iterators fail. The callback, if not nil, runs while Badger is closed.
func (s *Store) reopen(whileClosed func() error) {
	if err := s.needRoom(s.opt.openBytes()); err != nil {
		s.opt.Log.Error("a damaged store cannot be opened again", "dir", s.dir, "error", err)
		return
	}

	s.closing.Store(true)
	defer s.closing.Store(false)

	s.using.Lock()
	defer s.using.Unlock()

	err := s.closeBadger(true)
	if err != nil {
		s.opt.Log.Warn("closing a damaged store", "dir", s.dir, "error", err)
	}
	if whileClosed != nil {
		err = whileClosed()
	}

	for range openTries { // more tables may be corrupt by now
		if whileClosed != nil && err != nil {
			break // without the removed files, Badger would open a different store
		}
		if err = s.openBadger(); err == nil {
			break
		}
	}

	if err != nil {
		err = fault.Wrap(fault.Internal, err, "open %s again", s.dir)
		s.failed.CompareAndSwap(nil, &err)
		s.opt.Log.Error("a damaged store cannot be opened again", "dir", s.dir, "error", err)
		return
	}
	s.opt.Log.Warn("a store was opened again", "dir", s.dir)
}
