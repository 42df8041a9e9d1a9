package metaclient

import (
	"testing"

	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
)

// TestSplitKeepsNames checks that, from a split until the end of the layout change, requests use
// the partition names to which the nodes already subscribe. Only a partition that moves to another
// node uses its new name.
func TestSplitKeepsNames(t *testing.T) {
	nodes := []object.NodeID{object.NewNodeID(), object.NewNodeID()}
	far := func(object.NodeID) bool { return false }
	born := &layout.Ring{Epoch: 1, Bits: 1, Nodes: nodes[:1], Assign: [][]uint16{{0}, {0}}}
	joint := born.Split(2).Begin(layout.Assignment{Nodes: nodes, Assign: [][]uint16{{0}, {0}, {0}, {1}}})
	before := newPlacement(born, nil, far)
	during := newPlacement(joint, before, far)

	for name, c := range map[string]struct {
		p    *placement
		want [4]layout.Partition
	}{
		"before":                       {before, [4]layout.Partition{0, 1}},
		"during":                       {during, [4]layout.Partition{0, 0, 1, 7}},
		"during, with a newer record":  {newPlacement(joint, during, far), [4]layout.Partition{0, 0, 1, 7}},
		"to who started since":         {newPlacement(joint, nil, far), [4]layout.Partition{4, 5, 6, 7}},
		"afterwards":                   {newPlacement(joint.End(false), during, far), [4]layout.Partition{4, 5, 6, 7}},
		"in the next change after all": {newPlacement(joint.End(false).Begin(layout.Assignment{Nodes: nodes, Assign: [][]uint16{{0}, {0}, {0}, {0}}}), during, far), [4]layout.Partition{4, 5, 6, 7}},
	} {
		for part := range c.p.ring.Assign {
			if got := c.p.name(layout.Partition(part)); got != c.want[part] {
				t.Errorf("%s: partition %d is asked for as %d, want %d", name, part, got, c.want[part])
			}
		}
	}

	if doors := during.findDoors(); doors[nodes[0]] != metarpc.RowSubject(0) || doors[nodes[1]] != metarpc.RowSubject(7) {
		t.Errorf("the doors are %v", doors)
	}
}
