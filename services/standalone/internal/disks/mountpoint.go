package disks

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/shell"
)

// checkMounted refuses a new disk that looks like a bare mount point: an empty directory of the file
// system on which one of the other disks is mounted.
func checkMounted(path string, others []string) error {
	ancestor, device := existingAncestor(path)
	for _, other := range others {
		if parent, parentDevice := mountParent(other); parent != "" && parentDevice == device {
			return refuseEmpty(ancestor)
		}
	}
	return nil
}

// checkMountPointExists refuses a missing directory beside the mount point of another disk. The name
// may be mistyped, and automounters remove the mount point of an absent disk.
func checkMountPointExists(path string, others []string) error {
	ancestor, _ := existingAncestor(path)
	for _, other := range others {
		if parent, _ := mountParent(other); parent == ancestor && ancestor != path {
			return fmt.Errorf("%s does not exist, and no disk is mounted there: check the name, or mount the disk. To use the file system of %s, first run: mkdir -p %s && touch %s",
				path, ancestor, shell.Path(path), shell.Path(filepath.Join(path, "no-disk")))
		}
	}
	return nil
}

// checkNotSystemDisk recognizes a bare mount point behind a container's bind mount: an empty directory
// on the file system of the data directory, which none of the other disks uses.
func checkNotSystemDisk(path, dataDir string, others []string) error {
	_, system := existingAncestor(dataDir)
	onSystem := func(dir string) bool {
		_, device := existingAncestor(dir)
		return device == system
	}
	if dataDir == "" || !onSystem(path) || slices.ContainsFunc(others, onSystem) {
		return nil
	}

	path, _ = existingAncestor(path)
	return refuseEmpty(path)
}

func refuseEmpty(path string) error {
	if entries, err := os.ReadDir(path); err != nil || len(entries) > 0 {
		return err
	}
	return fmt.Errorf("%s is an empty directory, and no disk is mounted there: mount it, and restart Hangar's container if it has one. To use the directory as it is, first run: touch %s", path, shell.Path(filepath.Join(path, "no-disk")))
}

func existingAncestor(path string) (ancestor string, device uint64) {
	for {
		if info, err := osfile.Stat(path); err == nil || path == filepath.Dir(path) {
			return path, info.Device
		}
		path = filepath.Dir(path)
	}
}

// mountParent returns the directory that contains the mount point of a path's file system, and its
// device. For the root file system the directory is "".
func mountParent(path string) (parent string, device uint64) {
	path, own := existingAncestor(path)
	for path != filepath.Dir(path) {
		path, device = existingAncestor(filepath.Dir(path))
		if device != own {
			return path, device
		}
	}
	return "", 0
}
