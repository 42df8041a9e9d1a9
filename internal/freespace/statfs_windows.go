package freespace

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/windows"
)

// statfs reports the space that is available to the calling user, so it includes disk quotas.
func statfs(dir string) (usage, error) {
	path, err := windows.UTF16PtrFromString(filepath.Clean(dir) + `\`) // UNC paths need the backslash
	if err != nil {
		return usage{}, err
	}
	var free, size uint64
	if err := windows.GetDiskFreeSpaceEx(path, &free, &size, nil); err != nil {
		return usage{}, os.NewSyscallError("GetDiskFreeSpaceEx", err)
	}
	return usage{free: int64(free), size: int64(size)}, nil
}
