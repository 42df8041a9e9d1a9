package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/shell"
)

// Explain replaces a permission error with a message that gives the chown command to fix it, if
// files below dir belong to another user. Such files remain after Hangar was started manually as
// root. Other errors are returned unchanged.
func Explain(dir string, err error) error {
	if err == nil || os.Geteuid() == 0 || !errors.Is(err, fs.ErrPermission) && !strings.Contains(err.Error(), "permission denied") {
		return err
	}

	var file, owner string
	_ = filepath.WalkDir(dir, func(path string, e fs.DirEntry, _ error) error { // an unreadable directory is itself reported by the checks below
		if e == nil {
			return nil
		}

		info, err := e.Info()
		if err != nil {
			return nil //nolint:nilerr // the file was removed meanwhile
		}

		uid, _, ok := osfile.Owner(info)
		if !ok || uid == os.Geteuid() || osfile.Accessible(path) {
			return nil
		}

		file = path
		owner = userName(uid)
		return fs.SkipAll
	})

	if file == "" {
		return err
	}
	return fmt.Errorf("%s belongs to %s, but this process runs as %s and cannot access it: was Hangar started by hand as %s? As root, run: chown -R %s %s",
		file, owner, userName(os.Geteuid()), owner, ownership(os.Geteuid(), os.Getegid()), shell.Path(dir))
}

// Lends returns a warning if this process runs as root and dir belongs to another user. The warning
// gives the chown command to run afterwards. If no warning is needed, Lends returns "".
func Lends(dir string) string {
	info, err := os.Stat(dir)
	if err != nil || os.Geteuid() != 0 {
		return ""
	}
	uid, gid, ok := osfile.Owner(info)
	if !ok || uid == 0 {
		return ""
	}
	return fmt.Sprintf("%s belongs to %s, but new files will belong to root. After this process has exited, run: chown -R %s %s",
		dir, userName(uid), ownership(uid, gid), shell.Path(dir))
}

// userName returns a user's name, or the numeric id if the user has no name.
func userName(id int) string {
	if u, err := user.LookupId(strconv.Itoa(id)); err == nil {
		return u.Username
	}
	return "user " + strconv.Itoa(id)
}

// ownership formats a user and a group as an argument for chown.
func ownership(uid, gid int) string {
	owner, group := strconv.Itoa(uid), strconv.Itoa(gid)
	if u, err := user.LookupId(owner); err == nil {
		owner = u.Username
	}
	if g, err := user.LookupGroupId(group); err == nil {
		group = g.Name
	}
	return owner + ":" + group
}
