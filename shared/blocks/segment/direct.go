package segment

import (
	"errors"

	"hangar.example/hangar.git/internal/pagecache"
)

// largestFolio is the largest unit of the page cache. Eviction skips a folio that its range covers
// only in part.
const largestFolio = 2 << 20

// directFile reads with direct I/O, or after an eviction where that is not supported.
type directFile struct{ *osFile }

// ReadAt implements io.ReaderAt.
func (f directFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := pagecache.ReadDirect(f.File, p, offset)
	if !errors.Is(err, errors.ErrUnsupported) {
		return n, err
	}

	f.Evict(offset/largestFolio*largestFolio, int64(len(p))+2*largestFolio)
	return f.File.ReadAt(p, offset)
}

// ReadDirect is Read past the page cache.
func (l *Log) ReadDirect(at Location, buf []byte) error {
	l.Evict(at) // Btrfs reads compressed extents through the cache even with direct I/O

	s, err := l.acquire(at.Segment)
	if err != nil {
		return err
	}

	source := s
	if f, ok := s.f.(*osFile); ok {
		source = &file{path: s.path, f: directFile{f}}
	}

	l.vitals.read.Add(int64(len(buf)))
	err = readFull(source, buf, at.Offset)
	if err == nil {
		err = s.check(at, Checksum(buf))
	}
	return errors.Join(err, s.release())
}

// Evict advises the system to drop a record from the page cache. To test the disk, use ReadDirect.
func (l *Log) Evict(at Location) {
	s, err := l.acquire(at.Segment)
	if err != nil {
		return
	}
	defer func() { _ = s.release() }() // nothing was written

	if f, ok := s.f.(cachedFile); ok {
		f.Evict(at.Offset/pageBytes*pageBytes, at.StoredBytes+2*pageBytes) // partial pages would stay
	}
}

// EvictSegment drops a file from the page cache, and reports whether all of it is gone.
func (l *Log) EvictSegment(id ID) bool {
	s, err := l.acquire(id)
	if err != nil {
		return false
	}
	defer func() { _ = s.release() }() // nothing was written

	f, ok := s.f.(*osFile)
	return ok && pagecache.Evict(f.File)
}
