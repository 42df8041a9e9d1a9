package layouts

import (
	"testing"

	"hangar.example/hangar.git/services/admin/internal/ops/opstest"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestMovesAfterAnInterruptedRecovery(t *testing.T) {
	cluster, _ := opstest.New(t)
	ring := &layout.Ring{
		Bits: 1, Nodes: []object.NodeID{{1}, {2}, {3}, {4}}, LastIsWitness: true, NextLastIsWitness: true,
		Assign: [][]uint16{{0}, {0, 3, 2}},
		Next:   [][]uint16{{0, 1, 2}, {0, 1, 2}},
	}

	moves := (&Ops{Cluster: cluster}).moves(catalog.ServiceBlocks, ring)
	if len(moves) != 1 || moves[0].From != ring.Nodes[3] || moves[0].To != ring.Nodes[1] {
		t.Errorf("got %+v, want only the move of the partition with full replicas", moves)
	}
}
