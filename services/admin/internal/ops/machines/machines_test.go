package machines

import (
	"testing"

	"hangar.example/hangar.git/services/admin/internal/ops"
)

// TestFindMachine checks that repeating the removal of a machine does not select another machine.
func TestFindMachine(t *testing.T) {
	all := []MachineUse{{Machine: ops.Machine{ID: "a1b2", Name: "cellar", Zone: "home"}}, {Machine: ops.Machine{ID: "c3d4", Name: "office", Zone: "work"}}}
	removed := []MachineUse{{Machine: ops.Machine{ID: "e5f6", Name: "a"}}, {Machine: ops.Machine{ID: "0708", Name: "old"}}, {Machine: ops.Machine{ID: "090a", Name: "old"}}}
	for word, want := range map[string]string{
		"cellar": "a1b2", "work": "c3d4", "C3": "c3d4", "a": "e5f6", "a1": "a1b2", "e5": "e5f6", "old": "", "attic": "", "": "",
	} {
		if m, err := findMachine(all, removed, word); m.ID != want || (err == nil) != (want != "") {
			t.Errorf("%q: machine %q, %v, want %q", word, m.ID, err, want)
		}
	}
}
