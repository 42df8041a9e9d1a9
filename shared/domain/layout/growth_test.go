package layout

import (
	"fmt"
	"testing"
)

// grow adds equal nodes, one at a time, to a new cluster. It returns the data that has moved, and the
// sum of the new nodes' fair shares, both as multiples of the data that the cluster stores.
func grow(t *testing.T, zones, from, to int) (moved, shares float64) {
	t.Helper()
	in := Input{ReplicationFactor: 3}
	for size := 1; size <= to; size++ {
		in.Nodes = append(in.Nodes, nodeN(size, fmt.Sprint("z", size%zones), 1<<40))
		if size < from {
			continue
		}

		in.Bits = BitsFor(size)
		if in.Previous != nil && in.Previous.Bits < in.Bits {
			in.Previous = in.Previous.Split(in.Bits)
		}
		a, err := Compute(in)
		if err != nil {
			t.Fatal(err)
		}

		if in.Previous != nil {
			moved += float64(a.Moves) / float64(in.ReplicationFactor<<in.Bits)
			shares += 1 / float64(size)
		}
		in.Previous = ringOf(in, a)
	}
	return moved, shares
}

// TestGrowthMovesTheNewNodesShares also grows a cluster past the split of its partitions. Single steps
// on that way differ, because a node is filled only when that adds usable capacity.
func TestGrowthMovesTheNewNodesShares(t *testing.T) {
	for _, zones := range []int{1, 3, 5} {
		for _, size := range [][2]int{{3, 4}, {10, 11}, {30, 31}, {100, 101}, {3, manyNodes + 1}} {
			moved, shares := grow(t, zones, size[0], size[1])
			t.Logf("from %d to %d nodes in %d zones: %.2f times their shares", size[0], size[1], zones, moved/shares)
			if moved > 1.2*shares {
				t.Errorf("%.3f of the data has moved, want at most 1.2 times %.3f", moved, shares)
			}
		}
	}
}
