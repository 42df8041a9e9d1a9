package badgerkv

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/disk/kv"
)

// TestRemovedFilesAreRestored removes files of an open store. The store must keep working, and have
// all its data when it is opened again.
func TestRemovedFilesAreRestored(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux: removed files are found through /proc")
	}
	for _, pattern := range []string{"*.sst", "*.mem", "MANIFEST", "*"} {
		t.Run(pattern, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			s := store(t, dir)
			fill(t, s, 0, 300)
			if err := s.Close(); err != nil { // flushes the data to a table
				t.Fatal(err)
			}

			s = store(t, dir)
			fill(t, s, 300, 600)
			files, err := glob.In(dir, pattern)
			if err != nil || len(files) == 0 {
				t.Fatal(files, err)
			}

			for _, path := range files {
				if err := os.Remove(path); err != nil {
					t.Fatal(err)
				}
			}

			require.Eventually(t, "the removed files are restored", func() error {
				if _, err := os.Stat(filepath.Join(dir, tablesFile)); err != nil && pattern == "*" {
					return err
				}
				left, err := removedFiles(dir)
				return require.That(err == nil && len(left) == 0, "missing: %v, %v", left, err)
			})

			fill(t, s, 600, 700)
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}

			s = store(t, dir)
			defer s.Close()

			if d := s.Damage(); len(d) > 0 {
				t.Errorf("something is lost: %v", d)
			}
			err = s.View(func(r kv.Reader) error {
				var errs []error
				for i := range 700 {
					if v, found, err := r.Get(fmt.Appendf(nil, "key %d", i)); err != nil || !found || string(v) != fmt.Sprint(i) {
						errs = append(errs, fmt.Errorf("key %d: %q, %v, %w", i, v, found, err))
					}
				}
				return errors.Join(errs...)
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
}

func store(t *testing.T, dir string) *Store {
	t.Helper()
	s, err := Open(dir, Options{ReserveBytes: 1, MemTableBytes: 4 << 20})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// fill stores the keys in the range [from, to).
func fill(t *testing.T, s *Store, from, to int) {
	t.Helper()
	for i := from; i < to; i += 50 {
		var b kv.Batch
		for k := i; k < min(i+50, to); k++ {
			b.Set(fmt.Appendf(nil, "key %d", k), fmt.Append(nil, k))
		}
		if err := s.Commit(&b); err != nil {
			t.Fatal(err)
		}
	}
}

// A read may still be verifying a table when a compaction empties and deletes it.
func TestCompactedTableIsNotTakenForRemoved(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux: removed files are found through /proc")
	}
	dir := t.TempDir()
	table := require.Value(os.Create(filepath.Join(dir, "000001.sst")))(t)
	defer table.Close()
	require.NoError(t, os.Remove(table.Name()))

	if removed := require.Value(removedFiles(dir))(t); len(removed) > 0 {
		t.Errorf("got %v, want no files to restore", removed)
	}
}
