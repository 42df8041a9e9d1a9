package osfile

import (
	"errors"
	"fmt"
	"io/fs"

	"golang.org/x/sys/unix"
)

// Identity returns a text that a file keeps when it is renamed or mounted elsewhere, and that a copy made
// file by file does not have. It is empty if the file system has nothing of the kind.
//
// On Linux it is the birth time, which no call can set. Some file systems make up new inode numbers at
// each mount.
func Identity(path string) (string, error) {
	var st unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_BTIME, &st)
	switch {
	case errors.Is(err, unix.ENOSYS), errors.Is(err, unix.EPERM): // an old kernel, or a seccomp filter
		return "", nil
	case err != nil:
		return "", &fs.PathError{Op: "statx", Path: path, Err: err}
	case st.Mask&unix.STATX_BTIME == 0 || st.Btime.Sec == 0:
		return "", nil
	}

	var mounted unix.Statfs_t
	if err := unix.Statfs(path, &mounted); err != nil {
		return "", &fs.PathError{Op: "statfs", Path: path, Err: err}
	}
	switch uint32(mounted.Type) { //nolint:unconvert // the type differs between architectures
	case unix.FUSE_SUPER_MAGIC, unix.V9FS_MAGIC, unix.CIFS_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC: // these may invent the time
		return "", nil
	case unix.EXFAT_SUPER_MAGIC: // its root directory is born at each mount
		return "", nil
	}
	return fmt.Sprintf("born %d.%09d", st.Btime.Sec, st.Btime.Nsec), nil
}
