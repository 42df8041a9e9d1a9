package metaclient

import (
	"testing"

	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// TestCountersOfSplitPartitions checks that counters add up correctly whether or not each node has
// recounted since a split, and whether or not the client knows of the split.
func TestCountersOfSplitPartitions(t *testing.T) {
	old := &layout.Ring{Epoch: 1, Bits: 1, Assign: [][]uint16{{0, 1}, {1, 0}}}
	for range 3 {
		old.Nodes = append(old.Nodes, object.NewNodeID())
	}

	split := old.Split(2)
	apart := layout.Assignment{Nodes: old.Nodes, Assign: [][]uint16{{0, 1}, {0, 2}, {1, 0}, {1, 0}}}
	joint := split.Begin(apart)
	tell := func(r *layout.Ring, counts ...int64) (all metaapi.PartitionCounters) {
		for p, n := range counts {
			all = append(all, metaapi.PartitionCounter{Partition: r.Name(layout.Partition(p)), Counters: metaapi.Counters{Count: n, Bytes: 2 * n}})
		}
		return all
	}

	whole, parts := tell(old, 7, 5), tell(split, 3, 4, 5, 0)
	lagging := tell(split, 2, 4, 5)
	for _, test := range []struct {
		name string
		ring *layout.Ring
		told [3]metaapi.PartitionCounters
		want int64 // -1 if addUp must fail
	}{
		{"before", old, [3]metaapi.PartitionCounters{whole, whole}, 12},
		{"a client that does not know", old, [3]metaapi.PartitionCounters{parts, whole}, 12},
		{"nobody has counted", joint, [3]metaapi.PartitionCounters{whole, whole, tell(old, 1)}, 12},
		{"one has counted", joint, [3]metaapi.PartitionCounters{whole, lagging}, 12},
		{"all have counted", joint, [3]metaapi.PartitionCounters{lagging, parts, tell(split, 9, 9, 9, 9)}, 12},
		{"apart", joint.End(false), [3]metaapi.PartitionCounters{parts, lagging, tell(split, 0, 4)}, 12},
		{"apart, and one has not counted", joint.End(false), [3]metaapi.PartitionCounters{parts, whole}, -1},
	} {
		p := newPlacement(test.ring, nil, func(object.NodeID) bool { return false })
		var found []*nodeCounters
		for i, sums := range test.told {
			found = append(found, &nodeCounters{old.Nodes[i], sums})
		}

		sum, err := p.addUp(found)
		if test.want < 0 {
			if err == nil {
				t.Errorf("%s: %+v", test.name, sum)
			}
			continue
		}
		if err != nil || sum.Count != test.want || sum.Bytes != 2*test.want {
			t.Errorf("%s: %+v, %v", test.name, sum, err)
		}
	}
}
