package drills

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
)

// CopyFolder replaces a folder by a copy of another folder. Sparse files, such as Badger's, stay
// sparse.
func CopyFolder(t testing.TB, from, to string) {
	t.Helper()
	require.NoError(t, os.RemoveAll(to))
	if out, err := exec.CommandContext(t.Context(), "cp", "-a", from, to).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// Glob returns the paths in dir that match the patterns. Each pattern must match some path.
func Glob(t testing.TB, dir string, patterns ...string) (paths []string) {
	t.Helper()
	for _, pattern := range patterns {
		found, err := glob.In(dir, pattern)
		if err != nil || len(found) == 0 {
			t.Fatalf("no %s in %s: %v", pattern, dir, err)
		}
		paths = append(paths, found...)
	}
	return paths
}

// Remove deletes the files and folders that Glob returns.
func Remove(t testing.TB, dir string, patterns ...string) {
	t.Helper()
	for _, path := range Glob(t, dir, patterns...) {
		require.NoError(t, os.RemoveAll(path))
	}
}

// Rewrite changes the content of a file.
func Rewrite(t testing.TB, path string, change func([]byte) []byte) {
	t.Helper()
	b, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, change(b), 0o600))
}

// TearJournal erases the last records in the journal of a metadata node that was killed, as in a
// copy that was made while the node ran.
func TearJournal(t testing.TB, node string) {
	t.Helper()
	files := Glob(t, node, "bodies/*.seg")
	Rewrite(t, files[len(files)-1], func(b []byte) []byte {
		clear(b[len(bytes.TrimRight(b, "\x00"))*3/4:])
		return b
	})
}

// CorruptTable overwrites 64 bytes in the middle of the largest Badger table in a folder.
func CorruptTable(t testing.TB, folder string) {
	t.Helper()
	path, size := largestTable(t, folder)
	overwrite(t, path, size/2)
}

// TruncateTable cuts the largest Badger table in a folder in half.
func TruncateTable(t testing.TB, folder string) {
	t.Helper()
	path, size := largestTable(t, folder)
	require.NoError(t, os.Truncate(path, size/2))
}

// CorruptContent finds the given text in the segment files of a folder, and overwrites 64 bytes at
// that position.
func CorruptContent(t testing.TB, folder, piece string) {
	t.Helper()
	for _, path := range Glob(t, folder, "*.seg") {
		b, err := os.ReadFile(path)
		require.NoError(t, err)
		if at := bytes.Index(b, []byte(piece)); at >= 0 {
			overwrite(t, path, int64(at))
			return
		}
	}
	t.Fatalf("the content is in no file of %s", folder)
}

func largestTable(t testing.TB, folder string) (largest string, size int64) {
	t.Helper()
	if largest, size = findTable(folder); size == 0 {
		t.Fatalf("no tables in %s", folder)
	}
	return largest, size
}

// findTable returns the largest Badger table in a folder. The size is 0 if no table has been
// written yet.
func findTable(folder string) (largest string, size int64) {
	tables, _ := glob.In(folder, "*.sst") // the pattern is valid
	for _, path := range tables {
		if info, err := os.Stat(path); err == nil && info.Size() > size {
			largest = path
			size = info.Size()
		}
	}
	return largest, size
}

// overwrite changes 64 bytes in place: a running process may have mapped the file.
func overwrite(t testing.TB, path string, at int64) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	require.NoError(t, err)
	_, err = f.WriteAt([]byte(strings.Repeat("damaged!", 8)), at)
	require.NoError(t, err)
	require.NoError(t, f.Close())
}
