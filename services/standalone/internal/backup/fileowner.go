package backup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"hangar.example/hangar.git/internal/osfile"
)

// keepOwner gives a file that root has created, and the folders above it, to the user who initialized
// the repository. That user, usually a server's, could otherwise not continue the backups.
func (f *folder) keepOwner(name string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	root, err := os.OpenRoot(f.root) // that user's symbolic links must not lead to other files
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // nothing is written through it

	info, err := root.Lstat(infoFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	uid, gid, _ := osfile.Owner(info)
	if uid == 0 {
		return nil
	}

	for ; name != "."; name = filepath.Dir(name) {
		info, err := root.Lstat(name)
		if err != nil {
			return err
		}
		if owner, _, _ := osfile.Owner(info); owner != 0 { // some file systems map root to another user
			continue
		}
		if err := root.Lchown(name, uid, gid); err != nil {
			return err
		}
	}
	return nil
}
