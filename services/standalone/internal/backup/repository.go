package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/shared/wire/remote"
)

// Repository stores the files of backups. File names are slash-separated paths. Implementations are
// safe for concurrent use.
type Repository interface {
	// Create prepares a location for its first file.
	Create() error
	// Read returns the content of a file, or fs.ErrNotExist.
	Read(ctx context.Context, name string) ([]byte, error)
	// Write creates or replaces a file atomically. The file is durable after the next Sync.
	Write(ctx context.Context, name string, data []byte) error
	Remove(ctx context.Context, name string) error
	// List passes the files in a folder and in its subfolders to a callback, one at a time.
	List(ctx context.Context, folder string, each func(File)) error
	// Sync makes all earlier writes and removals durable.
	Sync(ctx context.Context) error
	// Lock excludes other writers until the returned function is called or the process exits.
	// Errors: ErrLocked; errors.ErrUnsupported, if the caller must use a lease instead.
	Lock() (release func(), err error)
	String() string
	// Location returns the result of Locate.
	Location() string
}

// File is an entry of a listing.
type File struct {
	Name string
	// Modified is the time of the last write by the repository's clock. It may be zero outside locksFolder.
	Modified time.Time
}

// isFull reports whether a repository is out of space or quota.
func isFull(err error) bool {
	e, ok := errors.AsType[*remote.Error](err)
	return ok && e.Full() || osfile.IsDiskFull(err) || errors.Is(err, syscall.EDQUOT)
}

// isReadOnly reports whether a repository has refused a write for lack of permission.
func isReadOnly(err error) bool {
	return osfile.IsReadOnlyDisk(err) || errors.Is(err, fs.ErrPermission) || remote.Status(err) == http.StatusForbidden && !remote.Capped(err) && !isFull(err)
}

// OpenRepository opens a repository by name: a directory, or s3://BUCKET/PREFIX.
func OpenRepository(name string, env func(string) string) (Repository, error) {
	if rest, ok := strings.CutPrefix(name, "s3://"); ok {
		return openBucket(rest, env)
	}
	return &folder{root: name, dirty: map[string]bool{}}, nil
}

// folder is a Repository in a local directory.
type folder struct {
	root string
	// locked is set while this process has the lock. Only then do writes wait in group.
	locked atomic.Bool
	group  groupCommit

	mu    sync.Mutex
	dirty map[string]bool // directories that need a sync; guarded by mu
}

func (f *folder) String() string { return f.root }

func (f *folder) Location() string { return Locate(f.root, nil) }

func (f *folder) path(name string) string { return filepath.Join(f.root, filepath.FromSlash(name)) }

// Create creates the root directory but not its parents, because a missing parent may mean that the
// disk is not mounted.
func (f *folder) Create() error {
	err := os.Mkdir(f.root, 0o700)
	switch {
	case errors.Is(err, fs.ErrExist):
		return nil
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s does not exist: is the disk mounted?", filepath.Dir(f.root))
	}
	return err
}

func (f *folder) Read(_ context.Context, name string) ([]byte, error) {
	if err := f.group.flush(); err != nil {
		return nil, err
	}

	return os.ReadFile(f.path(name))
}

// Write implements Repository. Only the owner may read the files, because some files hold secrets.
func (f *folder) Write(_ context.Context, name string, data []byte) error {
	path := f.path(name)
	dir := filepath.Dir(path)
	if err := f.makeDir(dir); err != nil {
		return err
	}

	file, err := atomicfile.Create(path)
	if err != nil {
		return err
	}
	err = f.keepOwner(filepath.Join(filepath.Dir(name), filepath.Base(file.Name())))
	if err == nil {
		_, err = file.Write(data)
	}
	if err != nil {
		file.Discard()
		return err
	}
	defer f.markDirty(dir)

	if f.mayDefer(name) {
		osfile.StartWriteback(file.File, 0, 0)
		return f.group.add(file)
	}

	defer file.Discard()
	if err := f.group.flush(); err != nil { // the file may refer to the group's
		return err
	}
	return file.Rename()
}

// mayDefer reports whether a file may join a group commit. If that fails, the listing before the index is
// written shows that a new file is missing. It would not show that a damaged file was not replaced.
func (f *folder) mayDefer(name string) bool {
	kind, _, _ := strings.Cut(name, "/")
	if !f.locked.Load() || kind != blocksFolder && kind != listsFolder && kind != summariesFolder {
		return false
	}
	_, err := os.Lstat(f.path(name))
	return errors.Is(err, fs.ErrNotExist)
}

func (f *folder) markDirty(dir string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.dirty[dir] = true
}

// makeDir creates a directory below the repository's root. makeDir fails if the root is missing, as
// happens when the disk is no longer mounted.
func (f *folder) makeDir(dir string) error {
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	if _, err := os.Stat(f.root); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for at := dir; len(at) > len(f.root); at = filepath.Dir(at) {
		f.dirty[filepath.Dir(at)] = true
	}
	return os.MkdirAll(dir, 0o700)
}

func (f *folder) Remove(_ context.Context, name string) error {
	if err := f.group.flush(); err != nil {
		return err
	}

	err := os.Remove(f.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	f.markDirty(filepath.Dir(f.path(name)))
	return err
}

func (f *folder) List(ctx context.Context, dir string, each func(File)) error {
	if err := f.group.flush(); err != nil {
		return err
	}

	entries, err := os.ReadDir(f.path(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}

	f.markDirty(f.path(dir)) // an interrupted run may not have synced the files that are listed here
	for i := 0; i < len(entries) && err == nil; i++ {
		switch e, name := entries[i], dir+"/"+entries[i].Name(); {
		case len(e.Name()) == 2 && !e.Type().IsRegular():
			err = f.List(ctx, name, each)
		case dir == locksFolder:
			var info fs.FileInfo
			if info, err = e.Info(); err == nil {
				each(File{name, info.ModTime()})
			}
		case !e.IsDir():
			each(File{Name: name})
		}
	}
	return cmp.Or(err, ctx.Err())
}

func (f *folder) Sync(context.Context) error {
	if err := f.group.flush(); err != nil {
		return err
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	for dir := range f.dirty {
		// Some file systems for removable disks cannot sync folders.
		if err := atomicfile.Sync(dir); err != nil && !errors.Is(err, syscall.EINVAL) && !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
		delete(f.dirty, dir)
	}
	return nil
}

func (f *folder) Lock() (release func(), err error) {
	file, err := os.OpenFile(f.path("lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := f.keepOwner("lock"); err != nil {
		file.Close()
		return nil, err
	}

	switch err = osfile.TryLock(file); {
	case err == nil:
		f.locked.Store(true)
		return func() {
			f.locked.Store(false)
			_ = f.group.flush() // only a failed run leaves files, and the next one copies the missing ones
			file.Close()
		}, nil
	case errors.Is(err, osfile.ErrLocked):
		err = ErrLocked
	case errors.Is(err, syscall.ENOLCK):
		err = errors.ErrUnsupported
	}
	file.Close()
	return nil, fmt.Errorf("%s: %w", f.root, err)
}
