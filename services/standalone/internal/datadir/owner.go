package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"hangar.example/hangar.git/internal/osfile"
)

// KeepOwner runs a command that writes into a server's directory. If root runs it, the new files then
// go to the server's user, who could otherwise not open them. An empty dir only runs the command.
//
// That user may replace dir by a symbolic link at any time. So the directory is opened once, and both
// the user and the files are looked up through that handle.
func KeepOwner(dir string, command func() error) error {
	if dir == "" || os.Geteuid() != 0 {
		return command()
	}
	root, top, err := openNearest(dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // nothing is written through it

	uid, gid, err := serverUser(root)
	if err != nil {
		return err
	}
	if uid == 0 {
		return command()
	}

	before := map[string]bool{}
	if err := eachFileOfRoot(root, top, func(name string) error {
		before[name] = true
		return nil
	}); err != nil {
		return err
	}

	failure := command()
	err = eachFileOfRoot(root, top, func(name string) error {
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

// openNearest opens dir or its nearest existing parent. top is the entry that leads to dir, or ".".
func openNearest(dir string) (root *os.Root, top string, err error) {
	dir = filepath.Clean(dir)
	top = "."
	for {
		root, err = os.OpenRoot(dir)
		if !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
			return root, top, err
		}
		top = filepath.Base(dir)
		dir = filepath.Dir(dir)
	}
}

// serverUser returns the owner of a directory's AccessFile, or else of the directory. The file does not
// count in a sticky directory such as /tmp, where any user may have created it.
func serverUser(root *os.Root) (uid, gid int, err error) {
	info, err := root.Lstat(".")
	if err != nil {
		return 0, 0, err
	}
	if access, err := root.Lstat(AccessFile); err == nil && info.Mode()&fs.ModeSticky == 0 {
		info = access
	}
	uid, gid, _ = osfile.Owner(info)
	return uid, gid, nil
}

// eachFileOfRoot visits the files and directories from top down that the user root owns.
func eachFileOfRoot(root *os.Root, top string, visit func(name string) error) error {
	if info, err := root.Lstat(top); err == nil && !info.IsDir() { // WalkDir would follow this link
		return nil
	}

	return fs.WalkDir(root.FS(), top, func(name string, _ fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = root.Lstat(name)
		}
		if errors.Is(err, fs.ErrNotExist) { // not yet created, or removed by a running server
			return nil
		}
		if err != nil {
			return err
		}
		if uid, _, _ := osfile.Owner(info); uid != 0 {
			return nil
		}
		return visit(name)
	})
}
