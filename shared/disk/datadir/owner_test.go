package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestOwner(t *testing.T) {
	dir := t.TempDir()
	rows := filepath.Join(dir, "rows")
	if _, found, err := ReadOwner(rows); found || err != nil {
		t.Fatalf("nobody's data: %v, %v", found, err)
	}

	for range 2 {
		want := Owner{Cluster: "cluster", Node: object.NewNodeID()}
		if err := WriteOwner(rows, want); err != nil {
			t.Fatal(err)
		}
		if got, found, err := ReadOwner(rows); err != nil || !found || got != want {
			t.Errorf("%v became %v, %v, %v", want, got, found, err)
		}
	}

	for _, text := range []string{"", "cluster\n", "\n00112233445566778899aabbccddeeff\n"} {
		if err := os.WriteFile(filepath.Join(rows, ownerFile), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, found, err := ReadOwner(rows); found || !fault.Is(err, fault.Corrupt) {
			t.Errorf("%q: %v, %v", text, found, err)
		}
	}
}

func TestHoldsIgnoresTemporaryFiles(t *testing.T) {
	dir := t.TempDir()
	rows := filepath.Join(dir, "rows")
	for _, c := range []struct {
		make string
		want bool
	}{{dir, false}, {rows, false}, {filepath.Join(rows, ".owner-1"), false}, {filepath.Join(rows, "MANIFEST"), true}} {
		if err := os.MkdirAll(c.make, 0o700); err != nil {
			t.Fatal(err)
		}
		if got := Holds(dir, "bodies", "rows"); got != c.want {
			t.Errorf("with %s: %v", c.make, got)
		}
	}
}
