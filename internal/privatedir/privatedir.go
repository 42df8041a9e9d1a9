// Package privatedir keeps other users of the machine out of directories with secrets and stored data.
// The modes of files do that on most file systems, and this package covers the rest.
package privatedir

import "os"

// Make creates a directory unless it exists, and calls Restrict.
func Make(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return Restrict(dir)
}

// Restrict ensures that other users cannot read the files that this process creates in dir. If that is
// impossible, the error names the remedy.
func Restrict(dir string) error { return restrict(dir) }
