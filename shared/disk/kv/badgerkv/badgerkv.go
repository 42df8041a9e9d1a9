// Package badgerkv keeps a kv.Store in a directory, in Badger. It is the only
// package that knows Badger.
//
// Badger drops read errors, and crashes on a full disk. So the store verifies the
// tables that a read or a compaction uses, and refuses commits while some space is
// still left (ReserveBytes).
package badgerkv

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/ristretto/v2/z"

	"hangar.example/hangar.git/internal/freespace"
	"hangar.example/hangar.git/internal/host"
	"hangar.example/hangar.git/internal/iolock"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Options of a store. The zero value is good for a small store.
type Options struct {
	// MemTableBytes is the size of one in-memory table, of which there are
	// three at worst. 0 means 16 MiB. With 8 MiB a store under a heavy load of
	// writes was seen to take 150 to 290 MiB, depending on Go's memory limit. 4
	// MiB is the least. A batch may be 14 % of it.
	MemTableBytes int64
	// CacheBytes bounds the cache of blocks. 0 means 32 MiB. Indexes are read where
	// they are mapped: Badger caches only encrypted ones.
	CacheBytes int64
	// NoSync has commits not wait for the disk: a power loss then loses those
	// since the last Sync, in any order, a crash of the process does not. The caller
	// brings them back: a damaged log of commits is cut, too, and newer ones dropped.
	NoSync bool
	// ReserveBytes is the free space below which commits are refused. 0 means
	// 256 MiB.
	ReserveBytes int64
	// FreeBytes is the free space of the directory's file system; by default the
	// operating system is asked, though not for every commit (package
	// freespace).
	FreeBytes func(dir string) (int64, error)
	// Disk, unless nil, syncs the logs and measures the free space in place of the operating system.
	Disk host.Disk
	// Log takes Badger's warnings and errors. Nil means none.
	Log *slog.Logger
}

func (o Options) withDefaults() Options {
	o.MemTableBytes = cmp.Or(o.MemTableBytes, 16<<20)
	o.CacheBytes = cmp.Or(o.CacheBytes, 32<<20)
	o.ReserveBytes = cmp.Or(o.ReserveBytes, 256<<20)
	if o.Disk != nil {
		o.FreeBytes = host.FreeBytes(o.Disk)
	}
	if o.FreeBytes == nil && is32Bit {
		o.FreeBytes = mappableFree(mappableBytes)
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	return o
}

// openBytes is the free space that opening takes at worst: what the memory
// tables held at the end of the last run is written out as tables, and a new log
// is begun. A store that stopped at its reserve can always be opened again.
func (o Options) openBytes() int64 { return min(4*o.MemTableBytes, o.ReserveBytes) }

// manyTables is how many tables a store is divided into once it is large: each is
// an open file that is mapped into memory.
const manyTables = 4096

// tableBytes is the size of the tables of a store that takes stored bytes. Small
// ones are best: each table being built takes six times its size in memory, ten
// are built at once, and Badger keeps the memory of eight for the next, for as long
// as there is something to write. Where that was more than Go's memory limit, a
// third of the processor's time went into collecting garbage.
func (o Options) tableBytes(stored int64) int64 {
	return max(o.MemTableBytes*5/16, stored/manyTables)
}

// Store is a kv.Store in a directory that it holds locked until Close.
type Store struct {
	dir   string
	opt   Options
	space *freespace.Gauge
	lock  *os.File // of the directory
	// db is nil once it could not be opened again.
	db atomic.Pointer[badger.DB]
	// failed is the first error of a commit whose outcome is unknown. After a
	// failed sync the kernel may have dropped the pages, so nothing more is
	// written before the store is opened again.
	failed atomic.Pointer[error]
	// changes is what Changes returns.
	changes atomic.Uint64
	taken   atomic.Pointer[taken]

	// using is read-held by every use of db but those of containDamage, so that it can be
	// replaced; closing breaks off walks meanwhile.
	using   iolock.RWMutex
	closing atomic.Bool
	// containments counts the scans that found a corrupt table. Each fails the reads in progress.
	containments atomic.Int64
	// committing serializes commits. Badger replaces its memtable only during a commit.
	committing iolock.Mutex
	// log is the memtable's log as of the last commit, logBytes bounds its content, and logAllocated is
	// its allocated length. They are guarded by committing.
	log                    *z.MmapFile
	logBytes, logAllocated int64
	// compactingBytes is the size of the running compactions. held is set while one waits.
	compactingBytes atomic.Int64
	held            atomic.Pointer[error]
	// checker belongs to db, and is set before it.
	checker atomic.Pointer[crossChecker]
	// suspect is set from a failed read until the next scan for corruption.
	suspect atomic.Bool

	// damage is what was lost, nil for nothing; stored under damaging.
	damage     atomic.Pointer[damages]
	damaging   iolock.Mutex
	containing iolock.Mutex
	damaged    map[uint64]bool // tables that are to be replaced; guarded by containing
	// Channels of the monitor goroutine.
	scanRequests  chan struct{} // room for one
	stop, stopped chan struct{}
}

var _ kv.Store = (*Store)(nil)

// Commit implements kv.Store.
func (s *Store) Commit(b *kv.Batch) error {
	if err := s.Writable(); err != nil {
		return err
	}
	return s.commit(b)
}

// CommitReserved is Commit for what is already promised: it may use the reserve,
// as long as a memory table could still be written.
func (s *Store) CommitReserved(b *kv.Batch) error {
	if err := s.room(min(s.opt.MemTableBytes, s.opt.ReserveBytes/4)); err != nil {
		return err
	}
	return s.commit(b)
}

func (s *Store) commit(b *kv.Batch) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.using.RUnlock()
	s.committing.Lock()
	defer s.committing.Unlock()
	return s.commitLocked(b)
}

// commitLocked commits a batch. The caller has called enter, and holds committing.
func (s *Store) commitLocked(b *kv.Batch) error {
	if b.Bytes() > s.MaxBatchBytes() {
		return fault.New(fault.Invalid, "batch of %d bytes is larger than %d", b.Bytes(), s.MaxBatchBytes())
	}
	txn := s.db.Load().NewTransaction(true)
	defer txn.Discard()
	for _, op := range b.Ops() {
		err := op.Check()
		switch {
		case err != nil:
		case op.Delete:
			err = txn.Delete(op.Key)
		default:
			err = txn.Set(op.Key, op.Value)
		}
		if err != nil {
			return fault.Wrap(fault.Invalid, err, "batch refused")
		}
	}
	if err := s.allocateLog(int64(b.Bytes())); err != nil {
		return err
	}
	s.changes.Add(1)
	defer s.changes.Add(1)
	began := b.Clock()
	err := txn.Commit()
	if err == nil {
		err = s.persistCommit()
	}
	b.Note("badger.commit", began)
	if err != nil {
		err = fault.Wrap(fault.Internal, err, "commit to %s", s.dir)
		s.failed.CompareAndSwap(nil, &err)
		return err
	}
	s.followLog(int64(b.Bytes()))
	return nil
}

// Changes grows when a commit begins and when it has ended. While it stands still, nothing
// is written to the store but what Badger still puts in order.
func (s *Store) Changes() uint64 { return s.changes.Load() }

// MaxBatchBytes implements kv.Store. It stays below Badger's 15 % of a memory
// table, which counts its own overhead too.
func (s *Store) MaxBatchBytes() int { return int(s.opt.MemTableBytes * 9 / 64) }

// Writable implements kv.Store.
func (s *Store) Writable() error { return s.room(s.opt.ReserveBytes) }

// room is nil when no commit has failed and more space than reserve is left.
func (s *Store) room(reserve int64) error {
	if err := s.failed.Load(); err != nil {
		return fault.Wrap(fault.StorageFull, *err, "%s refuses writes since a commit failed", s.dir)
	}
	free, err := s.space.Free(reserve)
	if err != nil {
		return fault.Wrap(fault.StorageFull, err, "cannot determine the free space of %s", s.dir)
	}
	if free < reserve {
		return fault.New(fault.StorageFull, "%s", freespace.Lack(s.dir, free, reserve))
	}
	return s.backlogError()
}

// taken is how much space a store took when its files were last counted.
type taken struct {
	changes uint64
	changed time.Time // the directory, last
	bytes   int64
}

// DiskBytes implements kv.Store. It counts blocks, because the log files are
// sparse, and counts again only if something has changed: many ask now and then, and the
// disk may sleep.
func (s *Store) DiskBytes() int64 {
	now := taken{changes: s.Changes()}
	if dir, err := os.Stat(s.dir); err == nil {
		now.changed = dir.ModTime()
	}
	if was := s.taken.Load(); was != nil && was.changes == now.changes && was.changed.Equal(now.changed) {
		return was.bytes
	}
	now.bytes = diskBytes(s.dir)
	if time.Since(now.changed) > mtimeGranularity { // else a table may be being written
		s.taken.Store(&now)
	}
	return now.bytes
}

func diskBytes(dir string) int64 {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return 0
	}
	var total int64
	for _, e := range entries {
		if info, err := osfile.Stat(filepath.Join(dir, e.Name())); err == nil {
			total += info.AllocatedBytes
		}
	}
	return total
}

// logger passes on Badger's warnings and errors; the rest is chatter.
type logger struct{ log *slog.Logger }

func (l logger) Errorf(format string, args ...any) { l.print(slog.LevelError, format, args) }

func (l logger) Warningf(format string, args ...any) { l.print(slog.LevelWarn, format, args) }

func (l logger) Infof(format string, args ...any) { l.print(slog.LevelDebug, format, args) }

func (l logger) Debugf(string, ...any) {}

func (l logger) print(level slog.Level, format string, args []any) {
	if ctx := context.Background(); l.log.Enabled(ctx, level) {
		l.log.Log(ctx, level, "badger: "+strings.TrimSpace(fmt.Sprintf(format, args...)))
	}
}
