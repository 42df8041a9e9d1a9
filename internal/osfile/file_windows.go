package osfile

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"

	"hangar.example/hangar.git/internal/patience"
)

// busyTimeout is how long an operation is retried on a file that is briefly open elsewhere. Windows
// refuses to replace a file that was opened with os.Open, and virus scanners open new files.
const busyTimeout = 2 * time.Second

func retryWhileBusy(operation func() error) error {
	busy := func(err error) bool {
		return errors.Is(err, windows.ERROR_SHARING_VIOLATION) || errors.Is(err, windows.ERROR_ACCESS_DENIED)
	}
	retry := patience.Retry{Delay: time.Millisecond, MaxDelay: 50 * time.Millisecond, Within: busyTimeout, If: busy}
	return retry.Do(context.Background(), operation)
}

// open differs from os.OpenFile by setting FILE_SHARE_DELETE, which lets other processes rename and
// remove the file.
func open(path string, access, disposition uint32) (*os.File, error) {
	const share = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
	const allowDirectory = windows.FILE_FLAG_BACKUP_SEMANTICS
	var handle windows.Handle
	name, err := windows.UTF16PtrFromString(path)
	if err == nil {
		err = retryWhileBusy(func() (err error) {
			handle, err = windows.CreateFile(name, access, share, nil, disposition, allowDirectory, 0)
			return err
		})
	}
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(handle), path), nil
}

// Open is like os.OpenFile, for a file that may be renamed or removed while it is open. A new file
// inherits the permissions of its directory. The flag is an access mode, optionally with O_CREATE
// and O_EXCL.
func Open(path string, flag int) (*os.File, error) {
	var access, disposition uint32 = windows.GENERIC_READ, windows.OPEN_EXISTING
	if flag&(os.O_WRONLY|os.O_RDWR) != 0 {
		access |= windows.GENERIC_WRITE
	}
	switch flag & (os.O_CREATE | os.O_EXCL) {
	case os.O_CREATE | os.O_EXCL:
		disposition = windows.CREATE_NEW
	case os.O_CREATE:
		disposition = windows.OPEN_ALWAYS
	}
	return open(path, access, disposition)
}

// Rename moves a file over an existing destination. If another process is reading the destination,
// Rename waits for up to busyTimeout.
func Rename(from, to string) error {
	return retryWhileBusy(func() error { return os.Rename(from, to) })
}

// Sync makes the content of a file, or the entries of a directory, durable ([MS-FSA], "Server
// Requests Flushing Cached Data"). Writes through memory mappings are included.
func Sync(path string) error {
	// FlushFileBuffers needs the right to write or to append. On a directory, the right to append is
	// the right to add a subdirectory, which users have even in the root of a drive.
	f, err := open(path, windows.FILE_APPEND_DATA|windows.FILE_READ_ATTRIBUTES, windows.OPEN_EXISTING)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil && !info.IsDir() {
		_, err = flushViews(path)
	}
	return errors.Join(err, f.Sync(), f.Close())
}

// TryLock takes an exclusive lock on f, which lasts until f is closed or the process exits.
// Errors: ErrLocked.
func TryLock(f *os.File) error {
	// File locks on Windows are mandatory. A byte far beyond the end of the file is locked, so that
	// the file stays readable.
	at := windows.Overlapped{OffsetHigh: 1 << 30}
	err := windows.LockFileEx(windows.Handle(f.Fd()), windows.LOCKFILE_EXCLUSIVE_LOCK|windows.LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0, &at)
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return ErrLocked
	}
	return os.NewSyscallError("LockFileEx", err)
}

// OpenDirLock opens the file that TryLock needs to lock a directory. Windows locks only regular
// files, so OpenDirLock creates a lock file in the directory.
func OpenDirLock(dir string) (*os.File, error) {
	return Open(filepath.Join(dir, "LOCK"), os.O_RDWR|os.O_CREATE)
}

// Stat describes the file or directory at path.
func Stat(path string) (Info, error) {
	f, err := open(path, windows.FILE_READ_ATTRIBUTES, windows.OPEN_EXISTING)
	if err != nil {
		return Info{}, err
	}
	info, err := Fstat(f)
	return info, errors.Join(err, f.Close())
}

// Fstat describes an open file.
func Fstat(f Descriptor) (Info, error) {
	handle := windows.Handle(f.Fd())
	var basic windows.ByHandleFileInformation
	if err := windows.GetFileInformationByHandle(handle, &basic); err != nil {
		return Info{}, os.NewSyscallError("GetFileInformationByHandle", err)
	}

	var standard struct { // FILE_STANDARD_INFO
		AllocationSize, EndOfFile int64
		NumberOfLinks             uint32
		DeletePending, Directory  bool
	}

	err := windows.GetFileInformationByHandleEx(handle, windows.FileStandardInfo, (*byte)(unsafe.Pointer(&standard)), uint32(unsafe.Sizeof(standard)))
	if err != nil {
		return Info{}, os.NewSyscallError("GetFileInformationByHandleEx", err)
	}
	return Info{Device: uint64(basic.VolumeSerialNumber), AllocatedBytes: standard.AllocationSize, Links: uint64(basic.NumberOfLinks)}, nil
}

// Owner returns the user and group that own a file. The last result is false on systems without
// numeric user ids.
func Owner(fs.FileInfo) (uid, gid int, ok bool) { return 0, 0, false }

// Accessible reports whether this process may read and write path.
func Accessible(path string) bool {
	f, err := Open(path, os.O_RDWR)
	return err == nil && f.Close() == nil
}

// IsDiskFull reports whether err means that the file system has no free space.
func IsDiskFull(err error) bool {
	return errors.Is(err, windows.ERROR_DISK_FULL) || errors.Is(err, windows.ERROR_HANDLE_DISK_FULL)
}

// IsReadOnlyDisk reports whether err means that the file system is mounted read-only.
func IsReadOnlyDisk(err error) bool { return errors.Is(err, windows.ERROR_WRITE_PROTECT) }
