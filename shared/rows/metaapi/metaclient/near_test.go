package metaclient

import (
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// TestNearIsAskedFirst: whoever is near is asked for bodies, and covers a
// listing together with as few others as it takes.
func TestNearIsAskedFirst(t *testing.T) {
	ring := &layout.Ring{Epoch: 1, Bits: 1, Assign: [][]uint16{{0, 1, 2}, {3, 4, 5}}}
	for range 6 {
		ring.Nodes = append(ring.Nodes, object.NewNodeID())
	}
	for i, near := range ring.Nodes {
		p := newPlacement(ring, nil, func(n object.NodeID) bool { return n == near })
		nodes, err := coverFor(ring, p.all(), wish{near: p.near}, false)
		if err != nil {
			t.Fatal(err)
		}
		if nodes[0] != near || len(nodes) != 4 {
			t.Errorf("node %d is near, but %v cover", i, nodes)
		}
		c := &Client{}
		for part := range p.slots {
			members := newSlot(ring, layout.Partition(part), 0).target.Nodes
			for j, n := range members {
				if got := c.pickNear(p, members); n == near && got != j {
					t.Errorf("of partition %d member %d is near and %d is asked", part, j, got)
				}
			}
		}
	}
	if none := newPlacement(nil, nil, func(object.NodeID) bool { return true }); len(none.near) != 0 {
		t.Error("without a ring somebody is near")
	}
}

// TestTheFasterIsAsked: of two that can complete a quorum the faster does, and one that has
// not been heard for long is tried again.
func TestTheFasterIsAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ring := &layout.Ring{Epoch: 1, Bits: 0, Assign: [][]uint16{{0, 1, 2}}}
		for range 3 {
			ring.Nodes = append(ring.Nodes, object.NewNodeID())
		}
		near, far, farther := ring.Nodes[0], ring.Nodes[2], ring.Nodes[1]
		c := &Client{}
		p := newPlacement(ring, nil, func(n object.NodeID) bool { return n == near })
		asked := func() object.NodeID {
			nodes, err := c.covering(p, p.all(), nil, false)
			if err != nil || len(nodes) != 2 || nodes[0] != near {
				t.Fatalf("got %v, %v; want 2 nodes, the nearest first", nodes, err)
			}
			return nodes[1]
		}
		for _, step := range []struct {
			asked object.NodeID
			took  time.Duration
			rest  time.Duration
		}{{farther, 80 * time.Millisecond, coverTime}, {far, 20 * time.Millisecond, coverTime}, {far, 20 * time.Millisecond, latencyTTL}, {farther, 80 * time.Millisecond, coverTime}} {
			if n := asked(); n != step.asked {
				t.Fatalf("%v is asked", n)
			}
			c.latencies.record(step.asked, step.took)
			time.Sleep(step.rest)
		}
	})
}
