package badgerkv_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"testing"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv"
)

func TestCorruptTableFailsOnlyItsOwnStore(t *testing.T) {
	dir := t.TempDir()
	corrupt, err := badgerkv.Open(dir, small)
	if err != nil {
		t.Fatal(err)
	}

	fill(t, corrupt, rand.New(rand.NewPCG(1, 2)), map[string]string{}, 40)
	if err := corrupt.Close(); err != nil {
		t.Fatal(err)
	}

	corrupt, intact := open(t, dir, small), open(t, t.TempDir(), small)
	tables, err := glob.In(dir, "*.sst")
	if err != nil || len(tables) == 0 {
		t.Fatal(tables, err)
	}

	for _, path := range tables {
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		_, err = f.WriteAt(bytes.Repeat([]byte{0xff}, 8<<10), 100)
		if err := errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}
	}

	scan := func(r kv.Reader) error {
		it := r.Iterate(nil)
		defer it.Close()
		for it.Next() {
		}
		return it.Err()
	}

	err = intact.View(func(r kv.Reader) error {
		if corrupt.View(scan) == nil {
			t.Error("the corrupt store was read without an error")
		}
		return scan(r)
	})
	if err != nil {
		t.Errorf("the intact store: %v", err)
	}
}
