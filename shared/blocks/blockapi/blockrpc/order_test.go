package blockrpc

import (
	"testing"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
)

// TestBlocksAreReadFromTheLocalZone checks that reads prefer the local zone over a link that may be slow.
func TestBlocksAreReadFromTheLocalZone(t *testing.T) {
	home := object.NewNodeID()
	unknown := object.NewNodeID()
	slow := object.NewNodeID()
	quick := object.NewNodeID()
	h := newHealth(func(n object.NodeID) bool { return n != home })
	first := func() object.NodeID {
		nodes := []object.NodeID{unknown, slow, home}
		h.order(nodes)
		return nodes[0]
	}
	if first() != home {
		t.Error("the first read goes to another zone")
	}

	h.answered(home, 15*time.Millisecond) // the latency of a hard disk
	h.answered(slow, 2*time.Second)
	h.answered(quick, 5*time.Millisecond)
	if first() != home {
		t.Error("a read goes to another zone, because nobody has tried that zone")
	}
	if h.mayHedge(slow) || !h.mayHedge(quick) || !h.mayHedge(unknown) || h.mayHedge(unknown) {
		t.Error("a slow read is to be repeated in a quick zone, once in an unknown zone, and never in a slow zone")
	}

	h.failed(home)
	if first() != unknown {
		t.Error("a read stays with a node at home that has failed")
	}
}
