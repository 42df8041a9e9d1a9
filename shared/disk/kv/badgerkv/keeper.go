package badgerkv

import (
	"bytes"
	"errors"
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

// suspect has the keeper look for damage soon. It never waits.
func (s *Store) suspect() {
	select {
	case s.suspected <- struct{}{}:
	default: // it is about to
	}
}

// lookPause is the least time between two looks, which read all tables.
const lookPause = time.Second

// keep opens the store anew whenever there are damaged tables, without those, or files that
// were removed, with them.
func (s *Store) keep() {
	defer close(s.kept)
	look := time.NewTicker(rescueEvery)
	defer look.Stop()
	var whole time.Time // of the directory when all files were there
	for {
		select {
		case <-s.stop:
			return
		case <-look.C:
			whole = s.rescue(whole)
			continue
		case <-s.suspected:
		}
		if s.secure() {
			s.reopen(nil)
		}
		select {
		case <-s.stop:
			return
		case <-time.After(lookPause):
		}
	}
}

// secure finds damaged tables and sees to it that a compaction, which drops what
// follows a damaged block, loses nothing unnoticed: what was in the block is written
// down as lost, and what follows it is written anew, above the table. It reports
// whether any table is damaged.
func (s *Store) secure() (damaged bool) {
	s.securing.Lock()
	defer s.securing.Unlock()
	tables, err := s.tables()
	if err != nil { // then it is found which one it is, when the store is opened again
		s.opt.Log.Error("the index of a table cannot be read", "dir", s.dir, "error", err)
		return true
	}
	for _, t := range tables {
		if s.damaged[t.ID] {
			damaged = true
			continue
		}
		path := table.NewFilename(t.ID, s.dir)
		file, err := badgerfile.OpenTable(path, options.Snappy)
		if err != nil {
			if s.stillThere(t.ID) {
				s.opt.Log.Error("a table cannot be read: what it held is lost until other nodes bring it back", "file", path, "error", err)
				s.damaged[t.ID], damaged = true, true
				s.lose(path, Damage{From: y.ParseKey(t.Left), To: y.ParseKey(t.Right), Version: t.MaxVersion})
			}
			continue
		}
		bad, found := damageOf(file, path, y.ParseKey(t.Right), s.opt.Log)
		if len(bad) > 0 && s.stillThere(t.ID) {
			s.damaged[t.ID], damaged = true, true
			// All that follows, until it is written anew.
			s.lose(path, Damage{From: found[0].From, To: y.ParseKey(t.Right), Version: t.MaxVersion})
			if s.lift(file, bad, found) {
				s.lose(path, found...)
			}
		}
		_ = file.Close() // it was only read
	}
	if damaged {
		// Who began to read before all was written anew does not see it, and may miss
		// what a compaction now drops.
		unread.Add(1)
	}
	return damaged
}

// tables lists the tables of Badger, which may be closing. An error says that the index
// of one cannot be read.
func (s *Store) tables() (all []badger.TableInfo, err error) {
	if db := s.db.Load(); db != nil {
		err = badgerfile.Guarded(func() error { all = db.Tables(); return nil })
	}
	return all, err
}

// stillThere reports whether a table has not been compacted away meanwhile.
func (s *Store) stillThere(id uint64) bool {
	tables, err := s.tables()
	return err != nil || slices.ContainsFunc(tables, func(t badger.TableInfo) bool { return t.ID == id })
}

// lose writes down what a table has lost, in the place of what was said of it since
// the store was opened.
func (s *Store) lose(path string, found ...Damage) {
	s.damaging.Lock()
	defer s.damaging.Unlock()
	var all damages
	for _, d := range s.Damage() {
		if d.File != filepath.Base(path) {
			all = append(all, d)
		}
	}
	for _, d := range found {
		d.File, d.Found = filepath.Base(path), time.Now()
		all = append(all, d)
	}
	if err := s.setDamage(all); err != nil {
		s.damage.Store(&all)
		s.opt.Log.Error("what a damaged table lost is not written down", "dir", s.dir, "error", err)
	}
}

// liftKeys is how many keys are written anew at once: commits wait for it.
const liftKeys = 128

// lift writes anew what the store has under the keys that follow the first bad block
// of a table, and reports whether it could.
func (s *Store) lift(t *badgerfile.Table, bad map[int]bool, lost damages) (done bool) {
	if s.crowded() {
		return false
	}
	var (
		keys   [][]byte
		behind bool
		err    error
	)
	for i := range t.Blocks() {
		if behind = behind || bad[i]; !behind || bad[i] {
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
		if len(keys) >= liftKeys {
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
		s.opt.Log.Error("what follows the damage of a table is lost too", "dir", s.dir, "error", err)
	}
	return err == nil
}

// crowded reports whether Badger may soon take no writes before a compaction has
// ended, which may be one that waits for us.
func (s *Store) crowded() bool {
	n := 0
	tables, err := s.tables()
	for _, t := range tables {
		if t.Level == 0 {
			n++
		}
	}
	return err != nil || n > s.db.Load().Opts().NumLevelZeroTablesStall*2/3
}

// rewrite commits what the store has under some keys once more.
func (s *Store) rewrite(keys [][]byte, lost damages) error {
	s.committing.Lock()
	defer s.committing.Unlock()
	for tries := 0; len(keys) > 0; tries++ {
		before, n := unread.Load(), 0
		err := s.db.Load().Update(func(txn *badger.Txn) (err error) {
			for size := 0; n < len(keys) && size < s.MaxBatchBytes()/2 && err == nil; n++ {
				if lost.between(keys[n], keys[n]) == nil {
					var wrote int
					wrote, err = again(txn, keys[n])
					size += wrote
				}
			}
			if err == nil && unread.Load() != before {
				err = errUnread
			}
			return err
		})
		switch {
		case err == nil:
			keys, tries = keys[n:], 0
		case !errors.Is(err, errUnread) || tries == liftTries:
			return err
		}
	}
	return nil
}

// liftTries is how often it is tried again to read what may not have been read, and
// errUnread says that it is: another read may have met the damage.
const liftTries = 10

var errUnread = errors.New("another table cannot be read")

// again writes what is under a key, also that nothing is.
func again(txn *badger.Txn, key []byte) (wrote int, err error) {
	item, err := txn.Get(key)
	if errors.Is(err, badger.ErrKeyNotFound) {
		return len(key) + 128, txn.Delete(key)
	}
	if err != nil {
		return 0, err
	}
	value, err := item.ValueCopy(nil)
	if err != nil {
		return 0, err
	}
	return len(key) + len(value) + 128, txn.Set(key, value)
}

// openTries is how often a damaged store is tried to be opened again.
const openTries = 3

// reopen closes Badger and opens it again, which replaces damaged tables. Calls wait
// for it, and walks through the store are broken off. between is done while it is closed,
// if it is not nil.
func (s *Store) reopen(between func() error) {
	s.closing.Store(true)
	defer s.closing.Store(false)
	s.using.Lock()
	defer s.using.Unlock()
	err := s.closeBadger()
	if err != nil {
		s.opt.Log.Warn("closing a damaged store", "dir", s.dir, "error", err)
	}
	if between != nil {
		err = between()
	}
	for range openTries { // more may be damaged by now
		if between != nil && err != nil {
			break // without its files it would open as another one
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
