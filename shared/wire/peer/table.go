package peer

import (
	"iter"
	"maps"
	"sync"
	"sync/atomic"

	"hangar.example/hangar.git/shared/domain/object"
)

// Table holds the Liveness of each node. The zero value is an empty table. It is safe for concurrent
// use, and looking up a known node takes no lock.
type Table struct {
	adding sync.Mutex // serializes the replacement of nodes
	// nodes is immutable. Nodes are few and never removed, so each new one copies the map.
	nodes atomic.Pointer[map[object.NodeID]*Liveness]
}

func (t *Table) snapshot() map[object.NodeID]*Liveness {
	if nodes := t.nodes.Load(); nodes != nil {
		return *nodes
	}
	return nil
}

// Of returns the entry of a node, and creates it on first use. Callers may keep the entry.
func (t *Table) Of(n object.NodeID) *Liveness {
	if l := t.snapshot()[n]; l != nil {
		return l
	}
	return t.add(n)
}

func (t *Table) add(n object.NodeID) *Liveness {
	t.adding.Lock()
	defer t.adding.Unlock()

	old := t.snapshot()
	if l := old[n]; l != nil {
		return l
	}

	nodes := make(map[object.NodeID]*Liveness, len(old)+1)
	maps.Copy(nodes, old)
	l := newLiveness()
	nodes[n] = l
	t.nodes.Store(&nodes)
	return l
}

// All iterates over the entries that exist at the time of the call.
func (t *Table) All() iter.Seq2[object.NodeID, *Liveness] { return maps.All(t.snapshot()) }
