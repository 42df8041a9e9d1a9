package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

// holds fails the test unless path has the given content and mode 0600, and its directory has the
// given number of entries.
func holds(t *testing.T, path, content string, entries int) {
	t.Helper()
	got, err := os.ReadFile(path)
	if err != nil || string(got) != content {
		t.Fatalf("%s holds %q (%v), want %q", path, got, err, content)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 && runtime.GOOS != "windows" { // Windows has no Unix modes
		t.Fatalf("%s: %v, %v", path, info, err)
	}
	if all, err := os.ReadDir(filepath.Dir(path)); err != nil || len(all) != entries {
		t.Fatalf("the folder has %v (%v), want %d entries", all, err, entries)
	}
}

func begin(t *testing.T, path, content string) *File {
	t.Helper()
	f, err := Create(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.Discard)
	if _, err := f.WriteString(content); err != nil {
		t.Fatal(err)
	}
	return f
}

func TestThePathIsUntouchedUntilCommit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state")
	if err := Write(path, []byte("old")); err != nil {
		t.Fatal(err)
	}
	begin(t, path, "never").Discard()
	holds(t, path, "old", 1)
	f := begin(t, path, "new")
	holds(t, path, "old", 2)
	if err := f.Commit(); err != nil {
		t.Fatal(err)
	}
	f.Discard()
	holds(t, path, "new", 1)
}

func TestWriteNewKeepsTheFirstContent(t *testing.T) {
	path := filepath.Join(t.TempDir(), "id")
	if err := WriteNew(path, []byte("first")); err != nil {
		t.Fatal(err)
	}
	if err := WriteNew(path, []byte("second")); !errors.Is(err, fs.ErrExist) {
		t.Fatalf("the second writer got %v", err)
	}
	holds(t, path, "first", 1)
}

func TestAFailedWriteLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "folder", "inner"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := Write(filepath.Join(dir, "folder"), []byte("x")); err == nil {
		t.Fatal("a file replaced a folder")
	}
	if all, err := os.ReadDir(dir); err != nil || len(all) != 1 {
		t.Fatalf("left: %v, %v", all, err)
	}
}

func TestOnlyLeftoversOfThePathAreRemoved(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state[1]")
	if err := Write(path, []byte("kept")); err != nil {
		t.Fatal(err)
	}
	if err := begin(t, path, "crashed").Close(); err != nil {
		t.Fatal(err)
	}
	begin(t, path+"-other", "under way")
	if err := RemoveLeftovers(path); err != nil {
		t.Fatal(err)
	}
	holds(t, path, "kept", 2)
}
