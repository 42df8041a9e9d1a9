package simcluster

import (
	"fmt"
	"os"
	"testing"
)

// Seeds returns the range of seeds in HANGAR_TEST_SEEDS, or else the fixed ones.
func Seeds(t *testing.T, fixed []uint64) (all []uint64) {
	text := os.Getenv("HANGAR_TEST_SEEDS")
	if text == "" {
		return fixed
	}

	var first, last uint64
	if _, err := fmt.Sscanf(text, "%d-%d", &first, &last); err != nil || last < first {
		t.Fatalf("HANGAR_TEST_SEEDS is %q, want a range such as 1-500", text)
	}
	for seed := first; seed <= last; seed++ {
		all = append(all, seed)
	}
	return all
}
