package badgerkv

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/shared/disk/kv"
)

// What a crash leaves of a large memory table is not lost, nor in the way, when the
// store is opened with smaller ones.
func TestSmallerMemTablesAfterACrash(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(dir, Options{MemTableBytes: 32 << 20, NoSync: true, ReserveBytes: 1})
	if err != nil {
		t.Fatal(err)
	}
	const rows = 28_000
	for i := 0; i < rows; i += 1000 {
		var b kv.Batch
		for j := i; j < i+1000; j++ {
			b.Set(fmt.Appendf(nil, "key %06d", j), make([]byte, 1000))
		}
		if err := s.Commit(&b); err != nil {
			t.Fatal(err)
		}
	}
	// As a crash leaves it, and as the next one does in the middle of recovery.
	crashed, again := filepath.Join(t.TempDir(), "a"), filepath.Join(t.TempDir(), "b")
	for _, to := range []string{crashed, again} {
		if err := os.CopyFS(to, os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	cutZeros(t, again)
	for _, dir := range []string{crashed, again} {
		if got := count(t, dir); got != rows {
			t.Errorf("%s: found %d of %d rows", filepath.Base(dir), got, rows)
		}
	}
}

// cutZeros cuts the logs of memory tables behind their last entry.
func cutZeros(t *testing.T, dir string) {
	logs, err := glob.In(dir, "*"+memSuffix)
	if err != nil || len(logs) == 0 {
		t.Fatalf("logs %v, %v", logs, err)
	}
	for _, log := range logs {
		b, err := os.ReadFile(log)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(log, int64(len(bytes.TrimRight(b, "\x00")))); err != nil {
			t.Fatal(err)
		}
	}
}

// count opens the store with small memory tables and counts its keys.
func count(t *testing.T, dir string) (n int) {
	s, err := Open(dir, Options{MemTableBytes: 4 << 20, ReserveBytes: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	err = s.View(func(r kv.Reader) error {
		it := r.Iterate([]byte("key "))
		defer it.Close()
		for it.Next() {
			n++
		}
		return it.Err()
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}
