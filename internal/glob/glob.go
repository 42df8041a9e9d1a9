// Package glob finds files by pattern below a directory whose own path is taken literally.
// filepath.Glob treats a path such as "/mnt/disk [1]" as a pattern too, and finds nothing in it.
package glob

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// In returns the paths below dir that match the joined pattern elements, in lexical order. A missing
// dir has no matches. An unreadable dir is an error, so that it is never mistaken for an empty one.
// Unreadable subdirectories, such as lost+found, are skipped.
func In(dir string, pattern ...string) ([]string, error) {
	if _, err := os.ReadDir(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	matches, err := fs.Glob(os.DirFS(dir), filepath.ToSlash(filepath.Join(pattern...)))
	for i, match := range matches {
		matches[i] = filepath.Join(dir, match)
	}
	return matches, err
}
