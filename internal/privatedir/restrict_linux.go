package privatedir

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// The types of Linux's two NTFS drivers, which x/sys does not name.
const ntfsMagic, ntfs3Magic = 0x5346544e, 0x7366746e

// restrict refuses a directory that other users can enter, if the mount's options decide the modes of
// its files.
func restrict(dir string) error {
	open, err := othersCanEnter(dir)
	if err != nil || !open {
		return err
	}
	fixed, err := modesAreFixed(dir)
	if err != nil || !fixed {
		return err
	}
	return fmt.Errorf("every user of this machine could read the keys and objects in %s, because its file system "+
		"(exFAT, FAT or NTFS) stores no permissions: mount it with the options umask=077,uid=%d", dir, os.Geteuid())
}

// othersCanEnter reports whether all users may pass every directory on the way to dir.
func othersCanEnter(dir string) (bool, error) {
	path, err := filepath.Abs(dir)
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	for ; err == nil; path = filepath.Dir(path) {
		var info fs.FileInfo
		info, err = os.Stat(path)
		if err != nil || info.Mode()&0o001 == 0 {
			break
		}
		if path == "/" {
			return true, nil
		}
	}
	return false, err
}

// modesAreFixed recognizes the file systems of Windows on a local disk. Network and virtual machine shares
// may show similar modes, but their host decides about access.
func modesAreFixed(dir string) (bool, error) {
	var mount unix.Statfs_t
	if err := unix.Statfs(dir, &mount); err != nil {
		return false, &fs.PathError{Op: "statfs", Path: dir, Err: err}
	}
	switch uint32(mount.Type) { //nolint:unconvert // the type differs between architectures
	case unix.EXFAT_SUPER_MAGIC, unix.MSDOS_SUPER_MAGIC, ntfsMagic, ntfs3Magic:
		return true, nil
	case unix.FUSE_SUPER_MAGIC: // on a block device, that is exfat-fuse or ntfs-3g
		var st unix.Stat_t
		if err := unix.Stat(dir, &st); err != nil {
			return false, &fs.PathError{Op: "stat", Path: dir, Err: err}
		}
		return unix.Major(uint64(st.Dev)) != 0, nil //nolint:unconvert // as above
	}
	return false, nil
}
