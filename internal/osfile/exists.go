package osfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Exists reports whether there is a file at the joined path. It fails if the system cannot tell, for
// example because a permission is missing.
func Exists(path ...string) (bool, error) {
	_, err := os.Lstat(filepath.Join(path...))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return false, nil
	}
	return err == nil, err
}

// MayExist returns false only if the system says that there is no file at the joined path. After
// another error, the caller's next use of the path reports the cause.
func MayExist(path ...string) bool {
	found, err := Exists(path...)
	return found || err != nil
}
