package metaclient

import (
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// TestCoverAgainstExhaustiveSearch checks that a cover is found if one exists, has every quorum, and
// is at most one node larger than the smallest.
func TestCoverAgainstExhaustiveSearch(t *testing.T) {
	for seed := range uint64(60) {
		rng := rand.New(rand.NewPCG(seed, 1))
		ring := unequalRing(t, rng)
		w := wish{down: map[object.NodeID]bool{}}
		var down uint
		for _, i := range rng.Perm(len(ring.Nodes))[:rng.IntN(3)] {
			w.down[ring.Nodes[i]] = true
			down |= 1 << i
		}

		fewest := 0
		for set := range uint(1) << len(ring.Nodes) {
			if size := bits.OnesCount(set); set&down == 0 && (fewest == 0 || size < fewest) && hasQuorums(ring, set) {
				fewest = size
			}
		}

		p := newPlacement(ring, nil, func(object.NodeID) bool { return false })
		nodes, err := coverFor(ring, p.all(), w, false)
		var chosen uint
		for _, n := range nodes {
			chosen |= 1 << p.numbers[n]
		}
		if fewest == 0 && err == nil {
			t.Errorf("seed %d: got nodes %b, want an error", seed, chosen)
		}
		if fewest > 0 && (!hasQuorums(ring, chosen) || chosen&down != 0 || len(nodes) > fewest+1) {
			t.Errorf("seed %d: got nodes %b (%v), want all quorums from at most %d+1 nodes outside %b", seed, chosen, err, fewest, down)
		}
	}
}

// unequalRing returns a ring of up to 10 nodes of different sizes. Half of the rings are removing a node.
func unequalRing(t *testing.T, rng *rand.Rand) *layout.Ring {
	in := layout.Input{Bits: layout.DefaultBits, ReplicationFactor: 3}
	zones := 1 + rng.IntN(5)
	for i := range 4 + rng.IntN(7) {
		in.Nodes = append(in.Nodes, layout.Node{ID: object.NodeID{1, byte(i)}, Zone: fmt.Sprint(i % zones), Capacity: (1 + rng.Int64N(4)) << 40})
	}
	a := require.Value(layout.Compute(in))(t)
	ring := &layout.Ring{Epoch: 1, Bits: in.Bits, Nodes: a.Nodes, Assign: a.Assign}
	if rng.IntN(2) == 0 {
		return ring
	}

	in.Previous = ring
	in.Nodes = in.Nodes[1:]
	return ring.Begin(require.Value(layout.Compute(in))(t))
}

func hasQuorums(ring *layout.Ring, nodes uint) bool {
	lacksQuorum := func(set []uint16) bool {
		votes := 0
		for _, n := range set {
			votes += int(nodes >> n & 1)
		}
		return 2*votes <= len(set)
	}
	return !slices.ContainsFunc(ring.Assign, lacksQuorum) && !slices.ContainsFunc(ring.Next, lacksQuorum)
}
