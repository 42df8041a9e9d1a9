package resync

import (
	"testing"

	"hangar.example/hangar.git/internal/rotation"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestIdleNodeComparesInRotationUntilSomethingChanges(t *testing.T) {
	const others = 5 * rotation.Comparisons
	ring := &layout.Ring{Epoch: 1, Bits: layout.DefaultBits}
	for range others + 1 {
		ring.Nodes = append(ring.Nodes, object.NewNodeID())
	}
	for p := range ring.Partitions() {
		ring.Assign = append(ring.Assign, []uint16{0, uint16(1 + p%others)})
	}
	peers := shared(ring, ring.Nodes[0])

	var a agreements
	var mine, theirs blockapi.Digest
	var detailed int64
	expect := func(when string, wantAsked, wantDiffering int) {
		t.Helper()
		var asked, differing int
		a.beginRound(ring, peers, detailed)
		for with := range peers {
			if a.holds(with, mine) {
				continue
			}
			asked++
			if !a.record(with, mine, theirs) {
				differing++
			}
		}
		if asked != wantAsked || differing != wantDiffering {
			t.Fatalf("%s: asked %d peers, of which %d differ; want %d and %d", when, asked, differing, wantAsked, wantDiffering)
		}
	}

	expect("after the start", others, 0)
	expect("idle", rotation.Comparisons, 0)
	detailed++
	expect("after a peer found a difference", others, 0)
	ring.Epoch++
	expect("after a layout change", others, 0)

	mine.Refs++
	expect("after a write that the empty peers missed", others, others)
	expect("while they differ", others, others)
	theirs = mine
	expect("after the repair", others, 0)
	expect("idle again", rotation.Comparisons, 0)
}
