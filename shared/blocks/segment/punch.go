package segment

import (
	"errors"
	"log/slog"

	"hangar.example/hangar.git/internal/osfile"
)

// pageBytes is the granularity of hole punching.
const pageBytes = 4 << 10

// ErrSolid means that holes cannot be punched in a file, so space is freed only by removing the
// whole file.
var ErrSolid = errors.New("the file does not support hole punching")

// holePuncher is a File that can free the disk space between two offsets. The freed range reads as
// zeros, and the file keeps its length. The first result is the file's allocated size afterwards.
// Errors: ErrSolid.
type holePuncher interface {
	Give(from, to int64) (held int64, err error)
}

// Give frees the disk space of a dead record by punching a hole in the whole pages of the record's
// data. The record's header stays, so that the segment can still be scanned. Log.Busy must be false
// for the segment. A concurrent reader of the record gets a Corrupt error, and must look up the
// block's location again. Errors: ErrSolid, ErrGone.
func (l *Log) Give(at Location) error {
	from, to := wholePages(at)
	if from >= to {
		return nil
	}

	s, err := l.acquire(at.Segment)
	if err != nil {
		return err
	}

	g, ok := s.f.(holePuncher)
	if !ok || !l.canPunchHoles() {
		return errors.Join(ErrSolid, s.release())
	}

	held, err := g.Give(from, to)
	if err == nil {
		holes := max(s.written.Load()-held, 0)
		l.bytes.Add(s.holes.Swap(holes) - holes)
	}
	return errors.Join(err, s.release())
}

// wholePages returns the range of the whole pages within a record's data.
func wholePages(at Location) (from, to int64) {
	return (at.Offset + pageBytes - 1) / pageBytes * pageBytes, at.End() / pageBytes * pageBytes
}

// canPunchHoles reports whether punching holes really frees space on the log's file system. The
// first call tests the file system.
func (l *Log) canPunchHoles() bool {
	l.giving.Do(func() {
		if l.opts.FreeBytes != nil {
			return // free space is simulated, so the effect cannot be measured
		}
		works, err := probeHolePunching(l.dir)
		if err != nil { // assume that hole punching works
			l.opts.Log.Warn("cannot test whether hole punching frees space on this file system", slog.String("dir", l.dir), slog.Any("error", err))
			return
		}
		l.solid.Store(!works)
		if !works {
			l.opts.Log.Info("hole punching frees no space on this file system: space is reclaimed by copying live blocks", slog.String("dir", l.dir))
		}
	})
	return !l.solid.Load()
}

// Whole reports whether a record's data is still present, meaning that no hole was punched in the
// record. The complete record is read and verified only if its first whole page is all zeros.
func (l *Log) Whole(at Location) bool {
	from, to := wholePages(at)
	s, err := l.acquire(at.Segment)
	if err != nil {
		return false
	}
	defer func() { _ = s.release() }() // the file was only read
	if from >= to || !onlyZeros(s, from, from+pageBytes) {
		return true
	}
	return s.read(at, make([]byte, at.StoredBytes)) == nil // the data itself may be zeros
}

// Give implements holePuncher. A file with a second hard link stays intact, because the link may be
// a backup.
func (f *osFile) Give(from, to int64) (held int64, err error) {
	info, err := osfile.Fstat(f)
	if err != nil || info.Links > 1 {
		return 0, errors.Join(ErrSolid, err)
	}
	if err = osfile.PunchHole(f.File, from, to-from); err == nil {
		info, err = osfile.Fstat(f)
	}
	if err != nil {
		return 0, errors.Join(ErrSolid, err)
	}
	return info.AllocatedBytes, nil
}
