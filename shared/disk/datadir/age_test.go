package datadir

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestAgeFile(t *testing.T) {
	dir := t.TempDir()
	for _, want := range []uint64{0, 1, 1 << 40} {
		if want > 0 {
			if err := WriteAge(dir, want); err != nil {
				t.Fatal(err)
			}
		}
		if got, restored, err := ReadAge(dir); err != nil || restored || got != want {
			t.Errorf("%d became %d, %v, %v", want, got, restored, err)
		}
	}

	if err := WriteRestored(dir); err != nil {
		t.Fatal(err)
	}
	if _, restored, err := ReadAge(dir); err != nil || !restored {
		t.Errorf("restored: %v, %v", restored, err)
	}
	if err := os.WriteFile(filepath.Join(dir, ageFile), []byte("old\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := ReadAge(dir); !fault.Is(err, fault.Corrupt) {
		t.Errorf("a damaged age: %v", err)
	}

	if err := WriteAge(filepath.Join(dir, "none"), 1); !fault.Is(err, fault.Denied) {
		t.Errorf("no folder: %v", err)
	}
}

// TestPeerAgesFileIgnoresMalformedLines checks that malformed lines are ignored, and do not affect other lines.
func TestPeerAgesFileIgnoresMalformedLines(t *testing.T) {
	dir := t.TempDir()
	if heard, err := ReadHeard[uint64](dir); err != nil || len(heard) > 0 {
		t.Errorf("of nobody: %v, %v", heard, err)
	}

	want := map[object.NodeID]uint64{object.NewNodeID(): 1, object.NewNodeID(): 1 << 60}
	if err := WriteHeard(dir, want); err != nil {
		t.Fatal(err)
	}

	file := filepath.Join(dir, heardFile)
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}

	damaged := "\x00\x00\n" + object.NewNodeID().String() + "\n" + string(b) + object.NewNodeID().String() + " 12x"
	if err := os.WriteFile(file, []byte(damaged), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadHeard[uint64](dir); err != nil || !maps.Equal(got, want) {
		t.Errorf("%v became %v, %v", want, got, err)
	}
}
