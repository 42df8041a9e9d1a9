package layout

import (
	"maps"
	"slices"
	"testing"

	"hangar.example/hangar.git/shared/domain/object"
)

// TestSplit checks that each part of a split partition keeps the partition's nodes and the layout
// versions (epochs) at which they joined, and gets a distinct identifier from Ring.Name.
func TestSplit(t *testing.T) {
	a, b, c := node(1), node(2), node(3)
	born := &Ring{Epoch: 1, Bits: 1, Nodes: []object.NodeID{a, b, c}, Assign: [][]uint16{{0, 1}, {1, 2}}}
	old := born.Begin(one([]object.NodeID{a, b, c}, []uint16{0, 1}, []uint16{0, 2})).End(false)
	split := old.Split(3)
	if split.Partitions() != 8 || split.BornBits() != 1 || split.Epoch != old.Epoch {
		t.Fatalf("got %+v, want 8 partitions from 1 initial bit, in the same epoch", split)
	}
	for p := range Partition(8) {
		for _, n := range split.Nodes {
			since, member := split.JoinedAt(p, n)
			if wasSince, was := old.JoinedAt(p/4, n); since != wasSince || member != was {
				t.Errorf("partition %d, node %v: member %v since %d, its whole %v since %d", p, n, member, since, was, wasSince)
			}
		}
		if from, to := split.Named(split.Name(p)); from != p || to != p+1 {
			t.Errorf("the name of %d stands for %d to %d", p, from, to)
		}
		if from, to := old.Named(split.Name(p)); from != p/4 || to != p/4+1 {
			t.Errorf("before the split the name of %d stands for %d to %d", p, from, to)
		}
	}
	if from, to := split.Named(old.Name(1)); from != 4 || to != 8 {
		t.Errorf("the name of what was partition 1 stands for %d to %d", from, to)
	}

	// Node c leaves the parts of the former partition 1, except for the last part, for which
	// Ring.Name returns 1<<3|7.
	joint := split.Begin(one([]object.NodeID{a, b, c}, slices.Concat(slices.Repeat([][]uint16{{0, 1}}, 7), [][]uint16{{0, 2}})...))
	names := func(r *Ring) []Partition { return slices.Sorted(maps.Keys(r.Names(c))) }
	if got := names(joint); !slices.Equal(got, []Partition{1, 12, 13, 14, 15}) {
		t.Errorf("while it changes c is asked for %v", got)
	}
	if end := joint.End(false); !slices.Equal(names(end), []Partition{15}) || end.Born != 1 {
		t.Errorf("in the end c is asked for %v by %+v", names(end), end)
	}
}
