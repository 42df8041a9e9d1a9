package badgerkv

import (
	"context"
	"errors"
	"time"

	"github.com/dgraph-io/badger/v4"

	"hangar.example/hangar.git/internal/freespace"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Badger writes sparse files through memory mappings, and on a full disk such a write kills the
// process with SIGBUS. This file finds room before each kind of write: a commit's log entries, a
// compaction, and the flush in Close. It asks the operating system instead of Options.FreeBytes,
// because only the real file system can cause the signal.

const (
	// logAhead is the step in which the memtable's log is allocated.
	logAhead = 256 << 10
	// holdPoll is the interval at which a waiting compaction tries again.
	holdPoll = 100 * time.Millisecond
)

// needRoom returns StorageFull if the file system has less than the given number of bytes free.
func (s *Store) needRoom(bytes int64) error {
	free, err := freespace.Ask(s.dir)
	if err == nil && free < bytes {
		return fault.New(fault.StorageFull, "%s", freespace.Lack(s.dir, free, bytes))
	}
	return nil // if the directory cannot be examined, the write reports the reason
}

// allocateLog makes room in the memtable's log for a commit of at most the given size. The caller
// holds committing. Errors: StorageFull.
func (s *Store) allocateLog(bytes int64) error {
	s.followLog(0)
	end := min(s.logBytes+bytes+logAhead, int64(len(s.log.Data)))
	if s.logBytes+bytes > s.logAllocated && end > s.logAllocated {
		err := allocate(s.log.Fd, s.logAllocated, end-s.logAllocated)
		if osfile.IsDiskFull(err) {
			return fault.Wrap(fault.StorageFull, err, "the disk of %s is full: make room on it", s.dir)
		}
		s.logAllocated = end // without support for allocation, only the reserve protects the log
	}
	s.logBytes += bytes
	return nil
}

// awaitRoom blocks a compaction until its output fits beside that of the other compactions and a
// flush, and returns a function to call when it has ended.
func (s *Store) awaitRoom(inputs []badger.TableInfo) (release func()) {
	var size int64
	for _, t := range inputs {
		size += int64(t.OnDiskSize) + int64(t.IndexSz)
	}
	flush := min(s.opt.MemTableBytes, s.opt.ReserveBytes/4)
	s.holdCompaction(func() error { return s.needRoom(size + s.compactingBytes.Load() + flush) })
	s.compactingBytes.Add(size)
	return func() { s.compactingBytes.Add(-size) }
}

// holdCompaction blocks the calling compactor while obstacle returns an error. If the store is
// closed meanwhile, the compactor stops.
func (s *Store) holdCompaction(obstacle func() error) {
	why := obstacle()
	if why == nil {
		return
	}

	s.opt.Log.Warn("a compaction waits", "dir", s.dir, "reason", why)
	s.held.Store(&why)
	defer s.held.CompareAndSwap(&why, nil)
	err := patience.Retry{Delay: holdPoll, If: func(error) bool { return !s.closing.Load() }}.Do(context.Background(), func() error {
		s.held.CompareAndSwap(nil, &why) // the other compactor may have stopped waiting
		return obstacle()
	})
	if err != nil {
		stopCompactor()
	}
}

// backlogError refuses commits while a compaction waits, shortly before Badger would block them
// until it has run.
func (s *Store) backlogError() error {
	if err := s.held.Load(); err != nil && s.nearWriteStall() {
		return fault.Wrap(fault.StorageFull, *err, "%s cannot be compacted", s.dir)
	}
	return nil
}

// roomToClose returns StorageFull if the table that Badger writes when it closes may not fit.
func (s *Store) roomToClose() error {
	s.committing.Lock()
	defer s.committing.Unlock()
	if s.db.Load() == nil {
		return nil
	}
	return s.needRoom(min(s.logBytes, s.opt.MemTableBytes))
}

// abandon closes the store as a crash would: the next Open replays the memtable's log. Badger stays
// open and the directory locked until the process exits.
func (s *Store) abandon(why error) error {
	s.opt.Log.Warn("a store is left open, because closing it needs free space: no data is lost", "dir", s.dir, "error", why)
	return errors.Join(s.syncFiles(), s.checker.Load().close())
}
