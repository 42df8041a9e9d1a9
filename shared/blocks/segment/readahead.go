package segment

import (
	"sync"
	"time"

	"hangar.example/hangar.git/internal/osfile"
)

// A download reads several neighbouring records at once, slightly out of order, through a descriptor
// that all requests share. The kernel takes that for random access and reads in small pieces, between
// which a hard disk seeks. So the log asks for each record in one request, recognizes sequential
// readers itself, and asks for long runs ahead of them. The data waits in the page cache.
const (
	// prefetchFrom is the size from which a record exceeds the kernel's usual read-ahead.
	prefetchFrom = 128 << 10
	// reorderBytes is how far from a reader's position a record may be, and still continue its run.
	reorderBytes = 8 << 20
	// Read-ahead begins after sequentialFrom bytes, so that a small object costs no more than its size.
	sequentialFrom = 5 << 20
	// A run is an eighth of what the reader has consumed, within these bounds. That limits the
	// waste at the end of an object.
	minRun, maxRun = 3 << 20, 16 << 20
	// trackedReaders is the number of sequential readers that are recognized in one file.
	trackedReaders = 8
	// gapBytes is the gap that a hard disk reads in about the time of a seek.
	gapBytes = 5 << 19
	// Linux caches prefetched data in small pages, which makes every later read of it a fifth more
	// expensive. So the log prefetches only for its first firstReads reads, and for fastStreak reads
	// after one that has waited for a seek.
	firstReads, fastStreak = 4, 32
	seekTime               = 4 * time.Millisecond
)

// cachedFile is a File with control over the page cache. All methods but ReadCached are only advice.
type cachedFile interface {
	// ReadCached reads as much as it can without waiting for the disk, which may be nothing.
	ReadCached(p []byte, offset int64) int
	Prefetch(offset, length int64)
	Evict(offset, length int64)
	StartWriteback(offset, length int64)
}

// ReadCached implements cachedFile.
func (f *osFile) ReadCached(p []byte, offset int64) int { return osfile.ReadCached(f.File, p, offset) }

// StartWriteback implements cachedFile.
func (f *osFile) StartWriteback(offset, length int64) { osfile.StartWriteback(f.File, offset, length) }

// Prefetch implements cachedFile.
func (f *osFile) Prefetch(offset, length int64) { osfile.Prefetch(f.File, offset, length) }

// Evict implements cachedFile.
func (f *osFile) Evict(offset, length int64) { osfile.DropCache(f.File, offset, length) }

// readAhead reads a record, with prefetching unless the page cache or the disk has been fast without.
func (l *Log) readAhead(s *file, at Location, buf []byte) error {
	if at.StoredBytes <= prefetchFrom {
		return s.read(at, buf)
	}

	// Behind a long queue, a fast disk is slow too. The queue is ignored during read-ahead,
	// which keeps the waits of a hard disk short.
	began := time.Now()
	slow := time.Duration(l.reading.Add(1)+1) * seekTime
	defer l.reading.Add(-1)

	if l.prefetchesLeft.Add(-1) >= 0 && s.prefetch(at) {
		slow = seekTime
	}

	// On a busy machine, a read from the page cache can take as long as a seek.
	cached := 0
	if f, ok := s.f.(cachedFile); ok {
		cached = f.ReadCached(buf, at.Offset)
	}
	if cached < len(buf) {
		if err := readFull(s, buf[cached:], at.Offset+int64(cached)); err != nil {
			return err
		}
		if time.Since(began) >= slow {
			l.prefetchesLeft.Store(fastStreak)
		}
	}
	return s.check(at, Checksum(buf))
}

// prefetch announces the read of a record, and reports whether it has read ahead of the record.
func (s *file) prefetch(at Location) bool {
	f, ok := s.f.(cachedFile)
	if !ok || at.StoredBytes <= prefetchFrom {
		return false
	}

	// A prefetch is a series of requests. If two series interleave, the disk seeks between all of them.
	s.readers.mu.Lock()
	defer s.readers.mu.Unlock()

	from, to := s.readers.plan(at.Offset-recordHeader, at.End())
	if to = min(to, s.written.Load()); from < to {
		f.Prefetch(from, to-from)
	}
	return to > at.End()
}

// readAhead tracks the sequential readers of a file.
type readAhead struct {
	mu   sync.Mutex
	runs [trackedReaders]run // most recently used first; guarded by mu
}

// run is a range of the file in which a reader has consumed so many bytes. The range up to
// `requested` has been prefetched.
type run struct{ start, end, consumed, requested int64 }

// plan returns the range to prefetch for a read of the given range. The result includes the read
// itself: asking for cached pages is cheap, and they may have been evicted. The caller holds mu.
func (a *readAhead) plan(from, to int64) (int64, int64) {
	r, slot := run{start: from, end: to}, len(a.runs)-1
	for i, old := range a.runs {
		if old.consumed > 0 && from > old.end-reorderBytes && to < old.end+reorderBytes {
			r, slot = old, i
			break
		}
	}

	frontier := r.end
	r.start, r.end = min(r.start, from), max(r.end, to)
	r.consumed = min(r.consumed+to-from, r.end-r.start)
	// Other objects, or blocks that another replica serves, may lie in between. Skipping a few is no faster.
	if r.consumed >= sequentialFrom && 5*r.consumed >= 2*(r.end-r.start) && r.end > r.requested {
		r.requested = r.end + min(max(r.consumed/8, minRun), maxRun)
		from, to = min(from, frontier), r.requested
	} else if from-frontier <= gapBytes {
		from = min(from, frontier) // the read has probably overtaken the ones in between
	}

	copy(a.runs[1:slot+1], a.runs[:slot])
	a.runs[0] = r
	return from, to
}
