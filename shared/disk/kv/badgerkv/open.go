package badgerkv

import (
	"errors"
	"io/fs"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/options"
	"github.com/dgraph-io/ristretto/v2/z"

	"hangar.example/hangar.git/internal/freespace"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv/badgerfile"
	"hangar.example/hangar.git/shared/domain/fault"
)

// These are Badger's default table settings, repeated here because the repair of corrupt tables
// also builds tables.
const (
	blockBytes = 4 << 10
	bloomFalse = 0.01
)

// compactors is the number of Badger's background compactors, which are numbered from 0.
const compactors = 2

// Open opens the store in dir, and creates the store if necessary. A store with corrupt files opens
// without the lost data, and Store.Damage lists the lost key ranges. A store with less free space
// than the configured reserve also opens, for reading.
//
// Errors, which all name the directory: Conflict if another process has the store open, Denied if
// the directory is not writable, StorageFull if there is not enough space even to open the store,
// Corrupt, Internal.
func Open(dir string, opt Options) (*Store, error) {
	opt = opt.withDefaults()
	if err := hookTableSync(); err != nil {
		return nil, fault.Wrap(fault.Internal, err, "cannot open the store in %s", dir)
	}
	if err := writable(dir); err != nil {
		return nil, err
	}

	s := &Store{
		dir: dir, opt: opt, space: freespace.New(dir, opt.FreeBytes),
		scanRequests: make(chan struct{}, 1), stop: make(chan struct{}), stopped: make(chan struct{}),
	}

	err := s.room(opt.openBytes())
	if err != nil {
		return nil, err
	}
	if s.lock, err = lock(dir); err != nil {
		return nil, err
	}
	stores.Store(s, nil)
	if err := s.openBadger(); err != nil {
		stores.Delete(s)
		return nil, errors.Join(err, s.lock.Close())
	}

	go s.monitor()
	return s, nil
}

// lock takes the same directory lock as Badger would. Taking the lock outside Badger protects the
// repairs that run before Badger opens, and keeps the directory locked while Badger is reopened.
func lock(dir string) (*os.File, error) {
	f, err := osfile.OpenDirLock(dir)
	if err != nil {
		return nil, fault.Wrap(fault.Denied, err, "cannot open %s", dir)
	}
	switch err := osfile.TryLock(f); {
	case errors.Is(err, osfile.ErrLocked):
		return nil, errors.Join(fault.Wrap(fault.Conflict, err, "%s is in use by another process", dir), f.Close())
	case err != nil:
		return nil, errors.Join(fault.Wrap(fault.Denied, err, "the file system of %s has no file locks (flock): "+moveAdvice, dir), f.Close())
	}
	return f, nil
}

// badgerOptions returns Badger's options, with a table size that suits the store's current size.
func (s *Store) badgerOptions() badger.Options {
	bo := badger.DefaultOptions(s.dir).
		WithLogger(logger{s.opt.Log}).
		WithMetricsEnabled(false).
		WithSyncWrites(!s.opt.NoSync).
		WithDetectConflicts(false). // one writer
		WithMemTableSize(s.opt.MemTableBytes).
		WithNumMemtables(2).
		// Keep all values in the LSM tree, because the value log's garbage collection cannot keep up.
		WithValueThreshold(kv.MaxValueBytes + 1).
		WithValueLogFileSize(1 << 20).
		WithBaseTableSize(s.opt.tableBytes(diskBytes(s.dir))).
		WithBaseLevelSize(32 << 20).
		WithNumCompactors(compactors).
		WithBlockCacheSize(s.opt.CacheBytes).
		WithBlockSize(blockBytes).
		WithBloomFalsePositive(bloomFalse).
		WithCompression(options.Snappy).
		WithChecksumVerificationMode(options.OnBlockRead).
		WithBypassLockGuard(true) // Open holds the lock already
	bo.TableSizeMultiplier = 1 // the same size on all levels; see tableBytes
	return bo
}

// openBadger replaces the corrupt files in the directory, and then opens Badger.
func (s *Store) openBadger() error {
	s.db.Store(nil)
	if err := removeEmpty(s.dir); err != nil {
		return fault.Wrap(fault.Denied, err, "cannot write in %s", s.dir)
	}

	lost, err := loadDamage(s.dir)
	if fault.Is(err, fault.Corrupt) { // any key may have been listed as lost
		s.opt.Log.Error("the list of lost keys is damaged", "dir", s.dir, "error", err)
		lost = damages{{File: damageFile, Found: time.Now()}}
		err = nil
	}
	if err != nil {
		return err
	}

	bo := s.badgerOptions()
	v := salvage{dir: s.dir, opt: bo, log: s.opt.Log}
	found, err := v.run()
	if err != nil {
		return openError(s.dir, err)
	}

	torn, err := s.readLogs()
	if err != nil {
		return openError(s.dir, err)
	}

	found = append(found, torn...)
	if len(found) > 0 {
		lost = lost.with(found...)
		if err := errors.Join(lost.save(s.dir), v.replace()); err != nil {
			return fault.Wrap(fault.StorageFull, err, "%s is damaged, and cannot be repaired", s.dir)
		}
	}

	if err := drain(bo); err != nil {
		return openError(s.dir, err)
	}

	// Return free memory to the OS first. Go has to zero memory that it reuses, and zeroing would
	// make the whole empty memtable resident at once.
	debug.FreeOSMemory()

	opening.Add(1)
	defer opening.Add(-1)
	db, err := badger.Open(bo)
	if err != nil {
		return openError(s.dir, err)
	}

	stopSizePolling(db)
	if err := s.finishOpen(db, lost); err != nil {
		return errors.Join(err, db.Close())
	}

	s.damaged = make(map[uint64]bool)
	s.checker.Store(newCrossChecker(db, s.dir))
	s.db.Store(db)
	return nil
}

// finishOpen caps the version of each damaged range at the store's highest version, so that later
// commits count as newer than the loss. finishOpen then saves and publishes the list of damaged
// ranges, and writes tablesFile.
func (s *Store) finishOpen(db *badger.DB, lost damages) error {
	last := db.MaxVersion()
	for i := range lost {
		if v := &lost[i].Version; *v == 0 || *v > last {
			*v = last
		}
	}
	s.damaging.Lock()
	defer s.damaging.Unlock()
	if err := s.setDamage(lost); err != nil {
		return err
	}
	return writeTablesList(s.dir, db.Opts(), db.Tables(), nil, true)
}

// closeBadger closes Badger. If the tables are trusted, it records the intact ones in tablesFile.
func (s *Store) closeBadger(trusted bool) error {
	db := s.db.Load()
	if db == nil {
		return nil
	}

	tables, unreadable := s.tables()
	if err := errors.Join(s.checker.Load().close(), db.Close()); err != nil {
		return fault.Wrap(fault.Internal, err, "close %s", s.dir)
	}
	if unreadable != nil || !trusted {
		return nil // tablesFile still marks the store as open, so the next Open verifies all tables
	}

	s.containing.Lock()
	defer s.containing.Unlock()
	return fault.Wrap(fault.Internal, writeTablesList(s.dir, db.Opts(), tables, s.damaged, false), "close %s", s.dir)
}

// Close implements kv.Store.
func (s *Store) Close() error {
	close(s.stop)
	<-s.stopped
	s.closing.Store(true)
	if err := s.roomToClose(); err != nil {
		return s.abandon(err)
	}

	defer stores.Delete(s)
	// A caller that gives up after a failed read must not meet the same corruption after its next start.
	return errors.Join(s.closeBadger(!s.suspect.Load()), s.lock.Close())
}

// writable creates dir, and checks that files can be created in it and mapped into memory.
func writable(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fault.Wrap(fault.Denied, err, "cannot create %s", dir)
	}

	f, err := os.CreateTemp(dir, ".probe-*")
	switch {
	case osfile.IsDiskFull(err):
		return fault.Wrap(fault.StorageFull, err, "no space in %s", dir)
	case err != nil:
		return fault.Wrap(fault.Denied, err, "cannot write in %s", dir)
	}

	mapErr := probeMapping(f)
	if err := errors.Join(f.Close(), os.Remove(f.Name())); err != nil {
		return fault.Wrap(fault.Denied, err, "cannot write in %s", dir)
	}
	if osfile.IsDiskFull(mapErr) {
		return fault.Wrap(fault.StorageFull, mapErr, "no space in %s", dir)
	}
	return fault.Wrap(fault.Denied, mapErr, "the file system of %s cannot map files into memory (shared mmap), which the database needs. "+
		"Mount mergerfs with cache.files=auto-full, or "+moveAdvice, dir)
}

// moveAdvice applies to any file system that cannot hold a database.
const moveAdvice = "put the data directory on a local file system, and name this one in HANGAR_BLOCKS_DATA_DIRS (docs/reference/file-systems.md)"

// probeMapping maps a file as Badger does. FUSE file systems in direct I/O mode refuse that.
func probeMapping(f *os.File) error {
	if err := f.Truncate(blockBytes); err != nil {
		return err
	}
	mapped, err := z.Mmap(f, true, blockBytes)
	if err != nil {
		return err
	}
	return z.Munmap(mapped)
}

// openError classifies an error from opening Badger. The function has to match the error text,
// because Badger has no error types for these cases.
func openError(dir string, err error) error {
	switch msg := strings.ToLower(err.Error()); {
	case fault.KindOf(err) != fault.Internal:
		return err
	case errors.Is(err, fs.ErrPermission):
		return fault.Wrap(fault.Denied, err, "cannot open the store in %s", dir)
	case badgerfile.Inaccessible(err):
		return fault.Wrap(fault.Internal, err, "cannot open the store in %s", dir)
	case strings.Contains(msg, "manifest"), strings.Contains(msg, "checksum"), strings.Contains(msg, "corrupt"),
		strings.Contains(msg, "file does not exist"):
		return fault.Wrap(fault.Corrupt, err, "the store in %s is damaged", dir)
	default:
		return fault.Wrap(fault.Internal, err, "cannot open the store in %s", dir)
	}
}
