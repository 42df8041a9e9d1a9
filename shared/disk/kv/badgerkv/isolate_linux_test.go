package badgerkv

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/shared/disk/kv"
)

var isolated = Options{MemTableBytes: 8 << 20, ReserveBytes: 1, Isolated: true}

func openIsolated(t *testing.T, dir string) *Store {
	t.Helper()
	s, err := Open(dir, isolated)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// commitNumbered commits count values of 1000 bytes, under the keys from first on.
func commitNumbered(s *Store, first, count int) error {
	var b kv.Batch
	for i := first; i < first+count; i++ {
		b.Set(fmt.Append(nil, i), bytes.Repeat([]byte{byte(i)}, 1000))
	}
	return s.Commit(&b)
}

// A store that has failed closes without a flush, so its last commits come back from the log.
func TestIsolatedCommitsAreReplayedFromTheLog(t *testing.T) {
	dir, keys := t.TempDir(), 0
	for _, batches := range [][]int{{1, 1, 200, 1}, {1000, 1000, 1000, 1, 1000, 1000, 1000, 1}} {
		s := openIsolated(t, dir)
		for _, n := range batches {
			if err := commitNumbered(s, keys, n); err != nil {
				t.Fatal(err)
			}
			keys += n
		}

		s.refuseWrites(os.ErrClosed)
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		if logs, err := filesWithSuffix(dir, memSuffix); len(logs) != 1 {
			t.Fatalf("logs after Close: %v, %v", logs, err)
		}
	}

	s := openIsolated(t, dir)
	defer s.Close()

	err := s.View(func(r kv.Reader) error {
		for i := range keys {
			if v, _, err := r.Get(fmt.Append(nil, i)); !bytes.Equal(v, bytes.Repeat([]byte{byte(i)}, 1000)) {
				t.Fatalf("key %d of %d: %d bytes, %v", i, keys, len(v), err)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// A write to the mapping of a truncated file raises SIGBUS, as it does on a failed disk.
func TestAFailedLogFailsTheCommitAndNotTheProcess(t *testing.T) {
	s := openIsolated(t, t.TempDir())
	defer s.Close()
	if err := s.isolator.log.Fd.Truncate(0); err != nil {
		t.Fatal(err)
	}
	s.isolator.log.Fd.Close()
	if commitNumbered(s, 0, 10) == nil || s.Writable() == nil {
		t.Error("the store takes commits that it cannot write")
	}
}

func TestAnIsolatedStoreClosesAlthoughItCannotFlush(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "store")
	s := openIsolated(t, dir)
	if err := commitNumbered(s, 0, 10); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(dir, dir+".gone"); err != nil {
		t.Fatal(err)
	}
	if s.Close() == nil {
		t.Error("Close reports no error")
	}

	if _, err := s.isolator.log.Fd.Stat(); err == nil {
		t.Error("the log is still open")
	}
}
