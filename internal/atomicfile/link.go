package atomicfile

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/patience"
)

// lockTimeout bounds the wait for another process that is creating a file in the same directory.
const lockTimeout = 10 * time.Second

// LinkOrCopy keeps the current content of a file under a second name: as a hard link, or as a durable
// copy on a file system without hard links, such as exFAT. Errors: fs.ErrExist.
func LinkOrCopy(from, to string) error {
	if err := os.Link(from, to); err == nil || errors.Is(err, fs.ErrExist) {
		return err
	}
	return copyNew(from, to)
}

func copyNew(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()

	out, err := Create(to)
	if err != nil {
		return err
	}
	defer out.Discard()

	if _, err := io.Copy(out, in); err != nil {
		return err
	}
	if err := out.place(renameIfAbsent); err != nil {
		return err
	}
	return Sync(filepath.Dir(to))
}

// moveNew gives a temporary file its final name, unless that name exists.
func moveNew(from, to string) error {
	if err := os.Link(from, to); err == nil || errors.Is(err, fs.ErrExist) {
		return err
	}
	return renameLocked(from, to)
}

// renameLocked is moveNew without hard links. A lock on the directory orders competing processes.
func renameLocked(from, to string) error {
	lock, err := osfile.OpenDirLock(filepath.Dir(to))
	if err != nil {
		return err
	}
	defer lock.Close()

	retry := patience.Retry{Delay: time.Millisecond, Within: lockTimeout, If: func(err error) bool { return errors.Is(err, osfile.ErrLocked) }}
	if err := retry.Do(context.Background(), func() error { return osfile.TryLock(lock) }); err != nil {
		return &fs.PathError{Op: "lock", Path: filepath.Dir(to), Err: err}
	}
	return renameIfAbsent(from, to)
}

func renameIfAbsent(from, to string) error {
	switch _, err := os.Lstat(to); {
	case err == nil:
		return &fs.PathError{Op: "create", Path: to, Err: fs.ErrExist}
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	return osfile.Rename(from, to)
}
