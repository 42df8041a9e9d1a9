package tmpfs

import "syscall"

// Mount mounts a tmpfs on dir. The size is a number of bytes, optionally with the suffix k, m or g.
func Mount(dir, size string) error { return syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+size) }

// Resize changes the size of the file system on dir.
func Resize(dir, size string) error {
	return syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_REMOUNT, "size="+size)
}

// Unmount detaches the file system on dir, even if files on it are open.
func Unmount(dir string) error { return syscall.Unmount(dir, syscall.MNT_DETACH) }
