package badgerkv

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/test/tmpfs"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
)

func openForShrink(t *testing.T, dir string) *Store {
	t.Helper()
	s, err := Open(dir, Options{MemTableBytes: 4 << 20, NoSync: true, ReserveBytes: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// changeKeys commits one change for each of n long keys.
func changeKeys(t *testing.T, s *Store, n int, change func(b *kv.Batch, key []byte)) {
	t.Helper()
	long := bytes.Repeat([]byte("k"), 300)
	var b kv.Batch
	for i := range n {
		change(&b, fmt.Appendf(nil, "%06d%s", i, long))
		if b.Bytes() > s.MaxBatchBytes()/2 || i == n-1 {
			if err := s.Commit(&b); err != nil {
				t.Fatal(err)
			}
			b.Reset()
		}
	}
}

// setRandomValues stores 1000 incompressible bytes under each of n keys.
func setRandomValues(t *testing.T, s *Store, n int) {
	t.Helper()
	rng := rand.NewChaCha8([32]byte{})
	changeKeys(t, s, n, func(b *kv.Batch, key []byte) {
		value := make([]byte, 1000)
		_, _ = rng.Read(value) // never fails
		b.Set(key, value)
	})
}

// Shrink frees the space of deleted values, although no further writes trigger a compaction.
func TestShrinkFreesDeletedData(t *testing.T) {
	const n = 30_000
	s := openForShrink(t, t.TempDir())
	setRandomValues(t, s, n)
	changeKeys(t, s, n, func(b *kv.Batch, key []byte) { b.Delete(key) })

	before := s.DiskBytes()
	if err := s.Shrink(); err != nil {
		t.Fatal(err)
	}
	if after := s.DiskBytes(); after > 16<<20 {
		t.Errorf("%d MiB are left of %d MiB after everything was deleted", after>>20, before>>20)
	} else {
		t.Logf("%d MiB before, %d MiB after", before>>20, after>>20)
	}
}

// A compaction writes through a memory mapping, so on a full disk it would end the process with
// SIGBUS. Seed 999194183 of the consistency suite found this.
func TestShrinkWaitsForFreeSpace(t *testing.T) {
	dir := t.TempDir()
	if err := tmpfs.Mount(dir, "128m"); err != nil {
		t.Skipf("mounting a tmpfs needs root and Linux: %v", err)
	}
	t.Cleanup(func() {
		if err := tmpfs.Unmount(dir); err != nil {
			t.Error(err)
		}
	})

	// Shrink has work only if two levels have tables.
	s := openForShrink(t, filepath.Join(dir, "rows"))
	setRandomValues(t, s, 30_000)
	s.reopen(nil) // flushes the memtable to level 0
	if err := s.db.Load().Flatten(1); err != nil {
		t.Fatal(err)
	}
	setRandomValues(t, s, 6000)
	s.reopen(nil)

	filler := filepath.Join(dir, "filler")
	if err := os.WriteFile(filler, make([]byte, 128<<20), 0o600); !osfile.IsDiskFull(err) {
		t.Fatalf("filling the disk: %v, want ENOSPC", err)
	}
	filled, err := os.Stat(filler)
	if err != nil {
		t.Fatal(err)
	}
	for _, free := range []int64{0, 28 << 20} { // the tables take 35 MiB
		if err := os.Truncate(filler, filled.Size()-free); err != nil {
			t.Fatal(err)
		}
		if err := s.Shrink(); !fault.Is(err, fault.StorageFull) {
			t.Errorf("Shrink with %d MiB free: %v, want StorageFull", free>>20, err)
		}
	}

	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	if err := s.Shrink(); err != nil {
		t.Fatal(err)
	}
	if left := s.db.Load().Levels()[0].NumTables; left != 0 {
		t.Errorf("level 0 has %d tables after Shrink, want none", left)
	}
}
