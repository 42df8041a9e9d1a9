package osfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// MayExist returns false only if the system says that there is no file at the joined path. After
// another error, such as a missing permission, the caller's next use of the path reports the cause.
func MayExist(path ...string) bool {
	_, err := os.Lstat(filepath.Join(path...))
	return !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR)
}
