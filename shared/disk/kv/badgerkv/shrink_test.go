package badgerkv

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"hangar.example/hangar.git/shared/disk/kv"
)

// Shrink frees the space of deleted values, although no further writes trigger a compaction.
func TestShrinkFreesDeletedData(t *testing.T) {
	s, err := Open(t.TempDir(), Options{MemTableBytes: 4 << 20, NoSync: true, ReserveBytes: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}()

	const n = 30_000
	long := bytes.Repeat([]byte("k"), 300)
	change := func(do func(b *kv.Batch, key []byte)) {
		t.Helper()
		var b kv.Batch
		for i := range n {
			do(&b, fmt.Appendf(nil, "%06d%s", i, long))
			if b.Bytes() > s.MaxBatchBytes()/2 || i == n-1 {
				if err := s.Commit(&b); err != nil {
					t.Fatal(err)
				}
				b.Reset()
			}
		}
	}

	rng := rand.NewChaCha8([32]byte{})
	change(func(b *kv.Batch, key []byte) {
		value := make([]byte, 1000)
		_, _ = rng.Read(value) // never fails
		b.Set(key, value)
	})

	change(func(b *kv.Batch, key []byte) { b.Delete(key) })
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
