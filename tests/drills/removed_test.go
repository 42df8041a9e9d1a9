package drills

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// startSingle starts a `hangar server`, and returns it with an empty record of its acknowledged
// changes.
func startSingle(t *testing.T) (*harness.Server, *facts) {
	t.Helper()
	s := harness.Start(t)
	return s, &facts{t: t, s3: func() string { return s.S3 }, admin: func() string { return s.Admin }}
}

// The method `some` stores objects in each storage form: inline in the metadata row, in a separate
// body file, and in blocks.
func (f *facts) some(name string) {
	f.t.Helper()
	for i := range 6 {
		f.put(fmt.Sprintf("%s/%d", name, i), largeContent(i)[:[]int{200, 5000, 200_000}[i%3]]+name)
	}
}

// TestFilesRemovedUnderAServer deletes files of a running server. The server must keep working, and
// every write acknowledged before or after the deletion must survive a restart.
func TestFilesRemovedUnderAServer(t *testing.T) {
	t.Parallel()
	s, f := startSingle(t)
	f.some("before")
	s.Stop() // flushes Badger's memtables to table files
	s.Restart()

	for _, pattern := range []string{"meta/bodies/*.seg", "blocks/segments/*.seg", "meta/rows/*", "blocks/index/*"} {
		f.some(pattern)
		files, err := glob.In(s.Dir, pattern)
		require.NoError(t, err)
		for _, path := range files {
			if filepath.Base(path) != "age" { // this file is recreated only after some seconds
				require.NoError(t, os.Remove(path))
			}
		}

		f.some(pattern + " removed")
		last := files[0]
		if strings.HasSuffix(pattern, "/*") {
			last = filepath.Join(filepath.Dir(last), "MANIFEST")
		}
		require.Until(t, last+" is removed", func() bool { _, err := os.Stat(last); return !errors.Is(err, fs.ErrNotExist) })
		f.some(pattern + " back")
	}

	s.Kill()
	s.Restart()
	f.hold("files were removed")
}
