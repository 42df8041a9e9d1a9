//go:build unix

package osfile

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// Open is like os.OpenFile, for a file that may be renamed or removed while it is open. A new file
// has mode 0600. The flag is an access mode, optionally with O_CREATE and O_EXCL.
func Open(path string, flag int) (*os.File, error) { return os.OpenFile(path, flag, 0o600) }

// Rename moves a file over an existing destination, even while another process reads the
// destination.
func Rename(from, to string) error { return os.Rename(from, to) }

// Sync makes the content of a file, or the entries of a directory, durable. Writes through memory
// mappings are included. On macOS, os.File.Sync uses F_FULLFSYNC.
func Sync(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// TryLock takes an exclusive lock on f, which lasts until f is closed or the process exits.
// Errors: ErrLocked.
func TryLock(f *os.File) error {
	err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return ErrLocked
	}
	return err
}

// OpenDirLock opens the file that TryLock needs to lock a directory.
func OpenDirLock(dir string) (*os.File, error) { return os.Open(dir) }

// Stat describes the file or directory at path.
func Stat(path string) (Info, error) {
	info, err := os.Stat(path)
	if err != nil {
		return Info{}, err
	}
	return infoOf(info.Sys().(*syscall.Stat_t)), nil
}

// Fstat describes an open file.
func Fstat(f Descriptor) (Info, error) {
	var st syscall.Stat_t
	if err := syscall.Fstat(int(f.Fd()), &st); err != nil {
		return Info{}, os.NewSyscallError("fstat", err)
	}
	return infoOf(&st), nil
}

//nolint:unconvert // the types of the fields differ between systems
func infoOf(st *syscall.Stat_t) Info {
	return Info{Device: uint64(st.Dev), AllocatedBytes: st.Blocks * 512, Links: uint64(st.Nlink)}
}

// Owner returns the user and group that own a file. The last result is false on systems without
// numeric user ids.
func Owner(info fs.FileInfo) (uid, gid int, ok bool) {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, 0, false
	}
	return int(st.Uid), int(st.Gid), true
}

// Accessible reports, without opening the file, whether this process may read and write path.
func Accessible(path string) bool {
	const readWrite = 4 | 2
	return syscall.Access(path, readWrite) == nil
}

// IsDiskFull reports whether err means that the file system has no free space.
func IsDiskFull(err error) bool { return errors.Is(err, syscall.ENOSPC) }

// IsReadOnlyDisk reports whether err means that the file system is mounted read-only.
func IsReadOnlyDisk(err error) bool { return errors.Is(err, syscall.EROFS) }
