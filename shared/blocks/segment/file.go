package segment

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
)

// File is what the log needs of an open file. Tests inject faults through it.
type File interface {
	io.ReaderAt
	io.WriterAt
	Sync() error
	Truncate(size int64) error
	Close() error
}

const suffix = ".seg"

func (id ID) name() string { return fmt.Sprintf("%016x%s", uint64(id), suffix) }

// Path is where a segment lies in the directory of a log.
func Path(dir string, id ID) string { return filepath.Join(dir, id.name()) }

// parseName reads a file's name; ok is false for other files.
func parseName(name string) (id ID, ok bool) {
	digits, found := strings.CutSuffix(name, suffix)
	if !found || len(digits) != 16 {
		return 0, false
	}
	v, err := strconv.ParseUint(digits, 16, 64)
	return ID(v), err == nil
}

// file is one open segment. It is closed when the log has dropped it and the
// last reader has left.
type file struct {
	id   ID
	path string
	f    File
	// users counts the log itself and everyone between acquire and release.
	users atomic.Int64
	// written is the end of the last whole record. The log's append lock
	// guards its growth.
	written atomic.Int64
	// tornBytes follow written until Log.TruncateTorn has removed them.
	tornBytes int64
	// rot is the corruption that inspectTail has found beyond the remembered records, or nil.
	rot error
	// padded says that zeros may follow the last record; zeroed is where those
	// that were written end. The log's append lock guards zeroed.
	padded bool
	zeroed int64
	// writeback is the offset up to which writeback was started; guarded by the append lock.
	writeback int64
	// unsettled counts records that the index may still come to know.
	unsettled atomic.Int64
	// holes is how much of the file was given back to the disk.
	holes   atomic.Int64
	observe func(fsync time.Duration)
	vitals  *vitals
	syncs   *syncHistory
	readers readAhead

	mu sync.Mutex
	// durable is how far the file is on stable storage; flushing is closed when
	// the fsync under way ends, nil when there is none; failed is the first
	// error of one. All guarded by mu.
	durable  int64
	flushing chan struct{}
	failed   error
	// group is for the next fsync, and lastSync is the duration of the last one. Guarded by mu.
	group    syncGroup
	lastSync time.Duration
}

// oneWrite is the size up to which records are put together in memory, headers
// and data, so that they take one system call.
const oneWrite = 64 << 10

var small = sync.Pool{New: func() any { return new([oneWrite]byte) }}

// write writes records to their places, which follow each other.
func (s *file) write(records []Entry, blocks []blockapi.Block) error {
	buf := small.Get().(*[oneWrite]byte)
	defer small.Put(buf)
	n, at := 0, records[0].Offset-recordHeader
	put := func(b []byte) error {
		_, err := s.f.WriteAt(b, at)
		at += int64(len(b))
		return err
	}
	for i, e := range records {
		header, data := e.header(), blocks[i].Data
		if n > 0 && n+len(header)+len(data) > len(buf) {
			if err := put(buf[:n]); err != nil {
				return err
			}
			n = 0
		}
		n += copy(buf[n:], header[:])
		if n+len(data) <= len(buf) {
			n += copy(buf[n:], data)
			continue
		}
		if err := put(buf[:n]); err != nil {
			return err
		}
		if err := put(data); err != nil {
			return err
		}
		n = 0
	}
	if n == 0 {
		return nil
	}
	return put(buf[:n])
}

// acquire keeps the file open; false when it is already closed.
func (s *file) acquire() bool {
	for {
		n := s.users.Load()
		if n == 0 {
			return false
		}
		if s.users.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

func (s *file) release() error {
	if s.users.Add(-1) == 0 {
		return s.f.Close()
	}
	return nil
}

// sync returns once the file is durable up to end. One caller at a time runs
// fsync, for all that was written before it began; the others wait for it.
//
// After a failed fsync the kernel may have dropped the pages, and a second one
// would succeed without them: the file takes no more writes.
func (s *file) sync(end int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.durable < end {
		s.group.join()
	}
	for s.durable < end {
		if s.failed != nil {
			return fault.Wrap(fault.StorageFull, s.failed, "sync %s", s.path)
		}
		if running := s.flushing; running != nil {
			s.mu.Unlock()
			<-running
			s.mu.Lock()
			continue
		}
		s.flush()
	}
	return nil
}

// flush runs one fsync. The caller holds mu, which is released meanwhile. With concurrent writers on a
// slow disk, flush first waits briefly for more records, which would otherwise need a sync of their own.
func (s *file) flush() {
	done := make(chan struct{})
	s.flushing = done
	writers := s.gather()
	s.mu.Unlock()
	runtime.Gosched() // writers that wait only for the CPU append their records first
	upTo, start := s.written.Load(), time.Now()
	s.vitals.begin(start)
	err := s.f.Sync()
	took := time.Since(start)
	s.vitals.end(start.Add(took), err)
	s.observe(took)
	s.mu.Lock()
	if err != nil {
		s.failed = err
	} else {
		s.syncs.record(upTo-s.durable, took)
		s.durable = upTo
	}
	s.group.expected = writers + s.group.arrived
	s.flushing, s.lastSync = nil, took
	close(done)
}

// broken is the error after which the file takes no more writes.
func (s *file) broken() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failed
}

// spoil makes the file take no more writes.
func (s *file) spoil(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failed = cmp.Or(s.failed, err)
}

// osFile is a file of the operating system. Unless told to keep it, what it has
// synced it gives back to the page cache's free memory: blocks are read much later or never, the
// cache belongs to what is read, and writing into memory that was just freed
// costs a fraction of writing into memory never touched (measured on a virtual
// machine: 0.3 against 1.6 ms of CPU per MiB).
type osFile struct {
	*os.File
	written atomic.Int64 // end of the furthest write
	synced  int64        // as far as the cache was given back; Sync's
	keep    bool         // leaves everything in the cache
}

// WriteAt implements io.WriterAt.
func (f *osFile) WriteAt(b []byte, off int64) (int, error) {
	n, err := f.File.WriteAt(b, off)
	for end := off + int64(n); ; {
		w := f.written.Load()
		if end <= w || f.written.CompareAndSwap(w, end) {
			return n, err
		}
	}
}

// Sync makes everything written durable, the file's length with it, but not its
// times. One caller at a time.
func (f *osFile) Sync() error {
	// The last, partial page stays cached: the next append would have to read it from the disk.
	upTo := f.written.Load() &^ int64(os.Getpagesize()-1)
	if err := osfile.SyncData(f.File); err != nil {
		return err
	}
	if upTo > f.synced && !f.keep {
		osfile.DropCache(f.File, f.synced, upTo-f.synced)
		f.synced = upTo
	}
	return nil
}

// openOS opens a file of the operating system. What is synced stays in the page
// cache if keep says so.
func openOS(path string, create, readOnly, keep bool) (File, error) {
	flags := os.O_RDWR
	switch {
	case create:
		flags |= os.O_CREATE | os.O_EXCL
	case readOnly:
		flags = os.O_RDONLY
	}
	f, err := osfile.Open(path, flags)
	if err != nil {
		return nil, err // not a nil *os.File in an interface
	}
	return &osFile{File: f, keep: keep}, nil
}

// extent is how long a file is, and how much of the disk it holds.
func extent(path string) (size, held int64, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return 0, 0, err
	}
	onDisk, err := osfile.Stat(path)
	return info.Size(), onDisk.AllocatedBytes, err
}

// list returns the ids of the segment files in dir, in their order.
func list(dir string) (ids []ID, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if id, ok := parseName(e.Name()); ok {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids) // names may have digits of either case
	return ids, err
}
