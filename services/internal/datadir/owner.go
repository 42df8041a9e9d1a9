package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"hangar.example/hangar.git/shared/disk/osfile"
)

// KeepOwner runs a command that writes into a server's directory. If root runs it, the new files then
// go to the server's user, who could otherwise not open them. An empty dir only runs the command.
func KeepOwner(dir string, command func() error) error {
	if dir == "" || os.Geteuid() != 0 {
		return command()
	}
	uid, gid := serverUser(dir)
	if uid == 0 {
		return command()
	}

	before := map[string]bool{}
	if err := eachFileOfRoot(dir, func(_ *os.Root, name string) error {
		before[name] = true
		return nil
	}); err != nil {
		return err
	}

	failure := command()
	err := eachFileOfRoot(dir, func(root *os.Root, name string) error {
		if before[name] {
			return nil
		}
		return root.Lchown(name, uid, gid)
	})
	if err != nil {
		return errors.Join(failure, fmt.Errorf("give the new files in %s to user %d with chown: %w", dir, uid, err))
	}
	return failure
}

// serverUser returns the owner of a directory's AccessFile or, without one, of the nearest existing
// directory.
func serverUser(dir string) (uid, gid int) {
	for path := filepath.Join(dir, AccessFile); ; path = filepath.Dir(path) {
		if info, err := os.Stat(path); err == nil {
			uid, gid, _ = osfile.Owner(info)
			return uid, gid
		}
		if path == filepath.Dir(path) {
			return 0, 0
		}
	}
}

// eachFileOfRoot visits the files and directories that root owns. It follows no symbolic links.
func eachFileOfRoot(dir string, visit func(root *os.Root, name string) error) error {
	root, err := os.OpenRoot(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // nothing is written through it

	return fs.WalkDir(root.FS(), ".", func(name string, _ fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = root.Lstat(name)
		}
		if errors.Is(err, fs.ErrNotExist) { // a running server has removed it
			return nil
		}
		if err != nil {
			return err
		}
		if uid, _, _ := osfile.Owner(info); uid != 0 {
			return nil
		}
		return visit(root, name)
	})
}
