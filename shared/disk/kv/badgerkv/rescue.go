package badgerkv

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/dgraph-io/badger/v4"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/shared/domain/fault"
)

// rescueEvery is the interval between checks for removed files. mtimeGranularity is how old a
// directory's modification time must be before any further change in the directory is sure to alter
// that time.
const rescueEvery, mtimeGranularity = time.Second, time.Second

// Dir returns the directory of the store.
func (s *Store) Dir() string { return s.dir }

// rescue restores files of the store that another process has removed, by reading the files through
// their open descriptors. intactAt is the directory's modification time when all files were last
// present, and rescue returns the new value of intactAt. While the modification time is unchanged,
// rescue reads nothing from the disk.
func (s *Store) rescue(intactAt time.Time) time.Time {
	dir, err := os.Stat(s.dir)
	if err != nil {
		s.refuseWrites(fmt.Errorf("%s is gone: %w", s.dir, err))
		return intactAt
	}
	if dir.ModTime().Equal(intactAt) {
		return intactAt
	}

	removed, err := removedFiles(s.dir)
	if err != nil {
		s.opt.Log.Warn("cannot check for removed files", "dir", s.dir, "error", err)
	}
	if len(removed) > 0 {
		names := slices.Collect(maps.Keys(removed))
		s.opt.Log.Error("files were removed while they were in use: restoring their content", "dir", s.dir, "files", strings.Join(names, " "))
		s.reopen(func() error { return restoreFiles(s.dir, removed) })
		return intactAt
	}

	if _, err := os.Stat(filepath.Join(s.dir, badger.ManifestFilename)); errors.Is(err, fs.ErrNotExist) && s.db.Load() != nil {
		s.refuseWrites(fmt.Errorf("the files of %s were moved away: move them back, and start again", s.dir))
		return intactAt
	}
	if time.Since(dir.ModTime()) > mtimeGranularity {
		return dir.ModTime()
	}
	return intactAt
}

// refuseWrites makes the store reject all commits until the next Open.
func (s *Store) refuseWrites(why error) {
	err := fault.Wrap(fault.Internal, why, "the store")
	if s.failed.CompareAndSwap(nil, &err) {
		s.opt.Log.Error("a store refuses writes", "dir", s.dir, "error", why)
	}
}

// removedFiles reopens the deleted files of dir that this process still has open, and returns them
// by name. The files are found in /proc/self/fd, where each link shows the file's former path.
func removedFiles(dir string) (map[string]*os.File, error) {
	if runtime.GOOS != "linux" {
		return nil, nil
	}

	const open, mark = "/proc/self/fd", " (deleted)"
	dir, err := filepath.EvalSymlinks(dir)
	if err == nil {
		dir, err = filepath.Abs(dir)
	}
	if err != nil {
		return nil, err
	}

	links, err := os.ReadDir(open)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil // a chroot without /proc
	}

	removed := make(map[string]*os.File)
	for _, link := range links {
		at := filepath.Join(open, link.Name())
		target, gone := os.Readlink(at)
		path, is := strings.CutSuffix(target, mark)
		if gone != nil || !is || filepath.Dir(path) != dir || removed[filepath.Base(path)] != nil {
			continue
		}
		// Badger empties a file before it deletes it, and a verification or a sync may still have it open.
		if info, err := os.Stat(at); err != nil || info.Size() == 0 {
			continue
		}
		if f, err := os.Open(at); err == nil { // an error means that the file was closed meanwhile
			removed[filepath.Base(path)] = f
		}
	}
	return removed, err
}

// restoreFiles copies removed tables and the manifest back into dir, after Badger has closed. Logs
// need no restoring, because closing has flushed the memtables to tables.
func restoreFiles(dir string, removed map[string]*os.File) error {
	var errs []error
	for name, f := range removed {
		path := filepath.Join(dir, name)
		_, err := os.Stat(path)
		if ext := filepath.Ext(name); errors.Is(err, fs.ErrNotExist) && (ext == ".sst" || name == badger.ManifestFilename) {
			var data []byte
			if data, err = io.ReadAll(f); err == nil {
				err = atomicfile.Write(path, data)
			}
		} else {
			err = nil
		}
		errs = append(errs, err, f.Close())
	}
	return errors.Join(errs...)
}
