package layouts

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestRecoveryConsultsEverySurvivor(t *testing.T) {
	// Each letter is a node, and capitals are lost.
	parse := func(letters string) (set layout.ReplicaSet) {
		for _, letter := range []byte(letters) {
			set = append(set, object.NodeID{letter})
		}
		return set
	}

	for before, want := range map[string]string{
		"abC": "abC", "abcDE": "abcDE", // a quorum is left
		"aB": "a", "AbC": "b", "ABC": "", "abCDE": "ab",
		"abcDEFG": "Dabc", // two of three survivors would not be enough
		"aB ax":   "a",    // a has every write
		"aBC axC": "xa", "ABC xyz": "Azyx", "A wxyz": "Ayxw",
	} {
		var sets []layout.ReplicaSet
		for letters := range strings.FieldsSeq(before) {
			sets = append(sets, parse(letters))
		}

		var got []byte
		for _, node := range sourceSet(sets, parse("ABCDEFG")) {
			got = append(got, node[0])
		}
		if string(got) != want {
			t.Errorf("%s is rebuilt from %q, want %q", before, got, want)
		}
	}
}
