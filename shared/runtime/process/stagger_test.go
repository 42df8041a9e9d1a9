package process_test

import (
	"testing"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/process"
)

func TestReplicasFlushAtDifferentTimes(t *testing.T) {
	const n = 8 << 20
	sizes := map[int64]bool{}
	for first := range 256 {
		size := process.Staggered(object.NodeID{byte(first)}, n)
		if size < n || size > n+n/8 {
			t.Fatalf("%d for %d", size, n)
		}
		sizes[size] = true
	}
	if len(sizes) != 256 {
		t.Errorf("256 nodes have %d sizes", len(sizes))
	}
}
