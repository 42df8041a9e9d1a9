package datadir

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestSetAside(t *testing.T) {
	dir := t.TempDir()
	was, err := Open(dir, "meta", "rows", 1)
	if err != nil {
		t.Fatal(err)
	}

	for _, name := range []string{"rows", "stays"} {
		if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}

	to, err := SetAside(dir, was, "rows", "missing")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(to, "rows")); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "stays")); err != nil {
		t.Error(err)
	}

	if now, err := Open(dir, "meta", "rows", 1); err != nil || now == was {
		t.Errorf("it is node %v still, %v", now, err)
	}
	if before, err := Before(dir); err != nil || !slices.Contains(before, was) || len(before) != 1 {
		t.Errorf("before it was %v, %v", before, err)
	}
}
