package segment

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/shared/domain/fault"
)

// mtimeGranularity is how old a directory's modification time must be before any further change in
// the directory is sure to alter that time.
const mtimeGranularity = time.Second

// rescueEvery is the interval between checks for removed files.
const rescueEvery = time.Second

// errDirectoryGone means that the log's directory has vanished and cannot be created again.
var errDirectoryGone = errors.New("is gone")

// Guard calls Rescue periodically until ctx ends, to restore segment files that another process
// removes.
func (l *Log) Guard(ctx context.Context) error {
	tick := time.NewTicker(rescueEvery)
	defer tick.Stop()

	logged := ""
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}

		err := l.Rescue()
		if err == nil {
			logged = ""
			continue
		}
		if now := err.Error(); now != logged {
			l.opts.Log.Error("segment files are missing and cannot be restored", slog.String("dir", l.dir), slog.Any("error", err))
			logged = now
		}
	}
}

// Rescue restores segment files that another process has removed, moved or replaced. The log can
// still read a removed file through its open descriptor, and copies the content back to the
// original path. New records go to a new segment.
//
// If the directory's modification time is unchanged, Rescue returns after one stat call, which does
// not wake the disk. Rescue must not be called concurrently. Errors: StorageFull if a file could
// not be restored; the next call tries again.
func (l *Log) Rescue() error {
	err := l.rescueAll()
	if err != nil {
		l.rescueErr.Store(&err)
	} else {
		l.rescueErr.Store(nil)
	}
	return err
}

// FilesGone reports whether the last Rescue has failed to restore the log's files.
func (l *Log) FilesGone() bool { return l.rescueErr.Load() != nil }

func (l *Log) rescueAll() error {
	if l.opts.ReadOnly {
		return nil
	}

	dir, err := os.Stat(l.dir)
	if errors.Is(err, fs.ErrNotExist) && l.Bytes() > 0 {
		if err = os.Mkdir(l.dir, 0o700); err == nil { // succeeds only if the parent directory still exists
			dir, err = os.Stat(l.dir)
		}
	}
	if err != nil {
		return fault.Wrap(fault.StorageFull, fmt.Errorf("%s %w: %w", l.dir, errDirectoryGone, err), "segments")
	}
	if dir.ModTime().Equal(l.intactAt) {
		return nil
	}

	l.mu.RLock()
	files := slices.Collect(maps.Values(l.files))
	l.mu.RUnlock()

	var errs []error
	for _, s := range files {
		errs = append(errs, l.rescue(s))
	}

	if err := errors.Join(errs...); err != nil {
		return err
	}
	if time.Since(dir.ModTime()) > mtimeGranularity {
		l.intactAt = dir.ModTime()
	}
	return nil
}

// rescue restores a segment file if its path no longer refers to the open file.
func (l *Log) rescue(s *file) error {
	open, ok := s.f.(interface {
		osfile.Descriptor
		Stat() (fs.FileInfo, error)
	})
	if !ok || !s.acquire() {
		return nil
	}
	defer func() { _ = s.release() }() // the file was only read

	was, err := open.Stat()
	if err != nil {
		return fault.Wrap(fault.StorageFull, err, "%s", s.path)
	}

	is, err := os.Stat(s.path)
	if err == nil && os.SameFile(was, is) || !l.holds(s) {
		return nil
	}

	file, fileErr := osfile.Fstat(open)
	dir, dirErr := osfile.Stat(l.dir)
	if err := errors.Join(fileErr, dirErr); err != nil {
		return fault.Wrap(fault.StorageFull, err, "%s", s.path)
	}
	if file.Device != dir.Device {
		return fault.New(fault.StorageFull, "%s is on another file system than before: was its disk unmounted? Mount it, and start again", l.dir)
	}

	l.opts.Log.Error("a file was removed while it was in use: restoring its content", slog.String("file", s.path))
	if err := l.opts.SyncDir(filepath.Dir(l.dir)); err != nil { // the directory itself may be new
		return fault.Wrap(fault.StorageFull, err, "%s was removed", s.path)
	}
	if err := l.rotateFrom(s); err != nil {
		return fault.Wrap(fault.StorageFull, err, "%s was removed, and a new segment file cannot be created", s.path)
	}
	if err := l.restoreFile(s); err != nil {
		return fault.Wrap(fault.StorageFull, err, "%s was removed, and cannot be restored: its content is lost when the process ends", s.path)
	}
	return nil
}

// holds reports whether the segment s still belongs to the log.
func (l *Log) holds(s *file) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.files[s.id] == s
}

// rotateFrom closes s for appends and begins a new segment, if s is the active segment.
func (l *Log) rotateFrom(s *file) error {
	l.appending.Lock()
	defer l.appending.Unlock()
	l.closeSideLane(s.id)
	if l.active[0] != s {
		return nil
	}
	if err := l.end(s, s.broken()); err != nil {
		return err
	}
	_, err := l.begin(0)
	return err
}

// restoreFile durably copies a segment back to its path, and switches the log to the copy. The
// segment must no longer be active. Reads and appends continue during the copy.
func (l *Log) restoreFile(s *file) error {
	path := s.path + ".saved"
	if err := l.copySparse(path, s.f, s.written.Load()); err != nil {
		return errors.Join(err, ignoreMissing(os.Remove(path)))
	}
	if err := errors.Join(os.Rename(path, s.path), l.opts.SyncDir(l.dir)); err != nil {
		return err
	}

	size, held, err := extent(s.path)
	if err != nil {
		return err
	}

	f, err := l.opts.OpenFile(s.path, false)
	if err != nil {
		return err
	}

	saved := l.newFile(s.id, s.path, f, size, held)
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.files[s.id] != s { // the log has meanwhile removed the segment because it was empty
		return errors.Join(saved.release(), os.Remove(s.path))
	}
	saved.unsettled.Store(s.unsettled.Load())
	l.files[s.id] = saved
	l.bytes.Add(s.holes.Load() - saved.holes.Load())
	return s.release()
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// copySparse durably copies the start of the given file, up to the given size, to path. Pages of
// zeros become holes.
func (l *Log) copySparse(path string, from File, size int64) error {
	if err := ignoreMissing(os.Remove(path)); err != nil { // left by a crash
		return err
	}

	to, err := l.opts.OpenFile(path, true)
	if err != nil {
		return err
	}

	buf := make([]byte, 1<<20)
	for at := int64(0); at < size && err == nil; {
		piece := buf[:min(size-at, int64(len(buf)))]
		var n int
		if n, err = from.ReadAt(piece, at); n < len(piece) {
			err = fmt.Errorf("read at %d: %w", at+int64(n), err)
			break
		}
		err = writePages(to, piece, at)
		at += int64(len(piece))
	}

	if err == nil {
		err = to.Truncate(size)
	}
	return errors.Join(err, to.Sync(), to.Close())
}

// writePages writes the pages of b that are not all zeros.
func writePages(to File, b []byte, at int64) error {
	for len(b) > 0 {
		n := 0
		empty := isZero(b[:min(pageBytes, len(b))])
		for n < len(b) && isZero(b[n:min(n+pageBytes, len(b))]) == empty {
			n = min(n+pageBytes, len(b))
		}
		if !empty {
			if _, err := to.WriteAt(b[:n], at); err != nil {
				return err
			}
		}
		b, at = b[n:], at+int64(n)
	}
	return nil
}
