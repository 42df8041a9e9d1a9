package badgerkv_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv"
	"hangar.example/hangar.git/shared/disk/kv/kvtest"
	"hangar.example/hangar.git/shared/domain/fault"
)

// small keeps tests fast on a full machine.
var small = badgerkv.Options{MemTableBytes: 4 << 20, CacheBytes: 4 << 20, ReserveBytes: 1}

func open(t *testing.T, dir string, opt badgerkv.Options) *badgerkv.Store {
	t.Helper()
	s, err := badgerkv.Open(dir, opt)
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

// openFlushed returns an open store whose tables hold everything that write committed. Badger
// flushes memtables in the background, so after a commit a table file may be missing, incomplete or
// not yet part of the store. Closing the store waits for the flush.
func openFlushed(t *testing.T, dir string, opt badgerkv.Options, write func(*badgerkv.Store)) *badgerkv.Store {
	t.Helper()
	s, err := badgerkv.Open(dir, opt)
	if err != nil {
		t.Fatal(err)
	}
	write(s)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return open(t, dir, opt)
}

func TestConformance(t *testing.T) {
	kvtest.Run(t, func(t *testing.T) kv.Store { return open(t, t.TempDir(), small) })
}

func TestReopen(t *testing.T) {
	dir := t.TempDir()
	s, err := badgerkv.Open(dir, small)
	if err != nil {
		t.Fatal(err)
	}
	var b kv.Batch
	// More than a memory table, so that tables are written too.
	for i := range 40 {
		b.Reset()
		b.Set(fmt.Appendf(nil, "%04d", i), make([]byte, 300<<10))
		if err := s.Commit(&b); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = open(t, dir, small)
	if err := s.Verify(t.Context(), func(context.Context, time.Duration) error { return nil }); err != nil {
		t.Error(err)
	}
	if s.DiskBytes() == 0 {
		t.Error("takes no space")
	}
	err = s.View(func(r kv.Reader) error {
		it := r.Iterate(nil)
		defer it.Close()
		n := 0
		for it.Next() {
			if v, err := it.Value(); err != nil || len(v) != 300<<10 {
				t.Errorf("%s: %d bytes, %v", it.Key(), len(v), err)
			}
			n++
		}
		if n != 40 {
			t.Errorf("%d keys, want 40", n)
		}
		return it.Err()
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestReserveRefusesWritesOnly(t *testing.T) {
	opt := small
	opt.ReserveBytes = 1 << 60
	s := open(t, t.TempDir(), opt)
	var b kv.Batch
	b.Set([]byte("a"), []byte("1"))
	if err := s.Commit(&b); !fault.Is(err, fault.StorageFull) {
		t.Errorf("commit: %v", err)
	}
	if err := s.Writable(); !fault.Is(err, fault.StorageFull) {
		t.Errorf("writable: %v", err)
	}
	err := s.View(func(r kv.Reader) error {
		_, found, err := r.Get([]byte("a"))
		if found {
			t.Error("the refused write is there")
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

// TestOpenOnAFullDisk: with less than the reserve a store opens to be read, and
// with too little even for that it says so and harms nothing.
func TestOpenOnAFullDisk(t *testing.T) {
	dir := t.TempDir()
	free := int64(1 << 40)
	opt := small
	opt.ReserveBytes = 64 << 20
	opt.FreeBytes = func(string) (int64, error) { return free, nil }
	reopen := func(left int64) (*badgerkv.Store, error) {
		free = left
		return badgerkv.Open(dir, opt)
	}
	s, err := reopen(1 << 40)
	if err != nil {
		t.Fatal(err)
	}
	var b kv.Batch
	b.Set([]byte("a"), []byte("1"))
	if err := errors.Join(s.Commit(&b), s.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := reopen(15 << 20); !fault.Is(err, fault.StorageFull) || !strings.Contains(err.Error(), dir) {
		t.Errorf("opened with 15 MiB left: %v", err)
	}
	if s, err = reopen(20 << 20); err != nil {
		t.Fatalf("with 20 MiB left: %v", err)
	}
	defer s.Close()
	if err := s.Commit(&b); !fault.Is(err, fault.StorageFull) {
		t.Errorf("a commit below the reserve: %v", err)
	}
	err = s.View(func(r kv.Reader) error {
		if _, found, err := r.Get([]byte("a")); err != nil || !found {
			t.Errorf("a read below the reserve: %v, %v", found, err)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

func TestOpenErrors(t *testing.T) {
	t.Run("in use", func(t *testing.T) {
		dir := t.TempDir()
		open(t, dir, small)
		if _, err := badgerkv.Open(dir, small); !fault.Is(err, fault.Conflict) {
			t.Errorf("%v", err)
		}
	})
	t.Run("not a directory", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := badgerkv.Open(file, small); !fault.Is(err, fault.Denied) {
			t.Errorf("%v", err)
		}
	})
	t.Run("read-only directory", func(t *testing.T) {
		if runtime.GOOS == "windows" {
			t.Skip("needs Unix file modes")
		}
		if os.Getuid() == 0 {
			t.Skip("root may write everywhere")
		}
		dir := t.TempDir()
		if err := os.Chmod(dir, 0o500); err != nil {
			t.Fatal(err)
		}
		if _, err := badgerkv.Open(dir, small); !fault.Is(err, fault.Denied) {
			t.Errorf("%v", err)
		}
	})
	t.Run("damaged manifest", func(t *testing.T) {
		dir := t.TempDir()
		s, err := badgerkv.Open(dir, small)
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "MANIFEST"), []byte("not a manifest"), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Remove(filepath.Join(dir, "tables.json")); err != nil { // of which it could be written anew
			t.Fatal(err)
		}
		if _, err := badgerkv.Open(dir, small); !fault.Is(err, fault.Corrupt) {
			t.Errorf("%v", err)
		}
	})
}

// TestVerifyFindsDamage: whatever is damaged of a table is told, once all others were
// read, and is out of the store soon after.
func TestVerifyFindsDamage(t *testing.T) {
	// Each case has its own store. A repair adds a table, and the fifth starts a compaction, which
	// may replace the table that is being corrupted.
	for _, at := range []float64{0, 0.4, 0.8} {
		t.Run(fmt.Sprint(at), func(t *testing.T) { checkVerifyFindsDamage(t, at) })
	}
}

func checkVerifyFindsDamage(t *testing.T, at float64) {
	dir := t.TempDir()
	opt := small
	opt.Log = slog.New(slog.NewTextHandler(t.Output(), nil))
	s := openFlushed(t, dir, opt, func(s *badgerkv.Store) {
		for i := range 60 {
			var b kv.Batch
			noise := make([]byte, 200<<10)
			_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(noise)
			b.Set(fmt.Appendf(nil, "%04d", i), noise)
			commit(t, s, &b)
		}
	})
	rest := func(context.Context, time.Duration) error { return nil }
	verify := func() error { return s.Verify(t.Context(), rest) }
	if err := verify(); err != nil {
		t.Fatal(err)
	}
	tables, err := glob.In(dir, "*.sst")
	if err != nil || len(tables) == 0 {
		t.Fatal(tables, err)
	}
	info, err := os.Stat(tables[0])
	if err != nil {
		t.Fatal(err)
	}
	overwrite(t, tables[0], []byte{0xf5, 0x5f, 0xf5}, int64(at*float64(info.Size())))
	if err := verify(); !fault.Is(err, fault.Corrupt) || !strings.Contains(err.Error(), filepath.Base(tables[0])) {
		t.Errorf("damage at %v of a table: %v", at, err)
	}
	require.Eventually(t, "the store verifies again", verify, require.Attempts(1000, 10*time.Millisecond))
	if len(s.Damage()) == 0 {
		t.Error("nothing is said to be lost")
	}
	for _, d := range s.Damage() {
		if err := s.Mended(d); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Verify(ctx, rest); !errors.Is(err, context.Canceled) {
		t.Errorf("told to stop: %v", err)
	}
}

// overwrite changes a file in place, as a bad disk does.
func overwrite(t *testing.T, path string, b []byte, at int64) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt(b, at); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
}
