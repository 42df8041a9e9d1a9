// Package privatedir creates directories for secrets and stored data. The modes of files keep other
// users out on most file systems, and this package covers the rest.
package privatedir

import "os"

// Make creates a directory unless it exists, and ensures that other users of the machine cannot read
// the files that this process creates in it. If that is impossible, the error says what to do.
func Make(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return restrict(dir)
}
