package segment

import (
	"errors"
	"io"
	"log/slog"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/shared/domain/fault"
)

// A sync that lengthens a file also commits the file system's journal, which costs a hard disk a seek
// and a second cache flush. While syncs are slow and small, it is cheaper to write zeros ahead and to
// overwrite them. fallocate does not help, because the first write to its space needs the journal too.
const (
	// A disk counts as slow once its slow syncs outnumber the fast ones by slowFrom. The lead is
	// capped at twice that.
	slowFrom = 4
	// A sync may take timePerByte longer for each byte up to timedBytes, and still count as fast.
	timePerByte, timedBytes = 5 * time.Nanosecond, 2 << 20
	// smallSync is the size below which writing the bytes twice costs less than the journal.
	smallSync = 1 << 20
	// preallocatedBytes is the length of the zeros that are written at once.
	preallocatedBytes = 4 << 20
)

// syncHistory summarizes the recent syncs of a log. It is safe for concurrent use.
type syncHistory struct {
	threshold time.Duration // Options.SlowSync

	mu    sync.Mutex // guards the rest
	lead  int        // of the slow syncs over the fast ones
	bytes int64      // per sync, as a moving average
}

func (h *syncHistory) record(bytes int64, took time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()

	h.bytes += (bytes - h.bytes) / 4
	if took >= h.threshold+time.Duration(min(bytes, timedBytes))*timePerByte {
		h.lead = min(h.lead+1, 2*slowFrom)
	} else {
		h.lead = max(h.lead-1, 0)
	}
}

func (h *syncHistory) summary() (slow, small bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.threshold < 0 || h.threshold > 0 && h.lead >= slowFrom, h.bytes < smallSync
}

// Slow reports whether most recent syncs took Options.SlowSync or longer.
func (l *Log) Slow() bool {
	slow, _ := l.syncs.summary()
	return slow
}

// preallocate writes zeros after the last record of s, which ends at end, if none are left and they
// pay off. The caller holds appending.
func (l *Log) preallocate(s *file, end int64) {
	if end <= s.zeroed || s != l.active[0] {
		return
	}
	slow, small := l.syncs.summary()
	if !slow || !small || s.unsynced(end) >= smallSync || l.room(preallocatedBytes+l.opts.ReserveBytes) != nil {
		return
	}

	var to io.WriterAt = s.f
	if f, ok := s.f.(*osFile); ok {
		to = f.File // Sync must not evict the zeros, or the next append would read them from the disk
	}

	s.zeroed = min(end+preallocatedBytes, l.opts.SegmentBytes)
	for at := end; at < s.zeroed; at += int64(len(zeros)) {
		if _, err := to.WriteAt(zeros[:min(s.zeroed-at, int64(len(zeros)))], at); err != nil {
			return // the records need no zeros, and meet the error themselves if it lasts
		}
	}
}

// unsynced returns the number of bytes before end that are not durable yet.
func (s *file) unsynced(end int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return end - s.durable
}

// trimPreallocated frees the unused zeros of a file that takes no more records. After a crash, Open
// removes them from the last file only.
func (l *Log) trimPreallocated(s *file) {
	if s.padded || s.zeroed <= s.written.Load() {
		return
	}

	s.zeroed = 0
	if err := s.f.Truncate(s.written.Load()); err != nil {
		l.opts.Log.Warn("cannot free the preallocated end of a segment", slog.String("file", s.path), slog.Any("error", err))
	}
}

// SyncFound makes the records durable that Open found in a segment. A crashed process may have left
// them in the page cache. It must be called before the first append. Errors: ErrGone, StorageFull.
func (l *Log) SyncFound(id ID) error {
	s, err := l.acquire(id)
	if err != nil {
		return err
	}

	if l.opts.ReadOnly {
		err = atomicfile.Sync(s.path) // Windows cannot sync a read-only handle
	} else {
		err = s.f.Sync()
	}
	return errors.Join(fault.Wrap(fault.StorageFull, err, "sync %s", s.path), s.release())
}
