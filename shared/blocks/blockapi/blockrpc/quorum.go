package blockrpc

import (
	"maps"
	"slices"

	"hangar.example/hangar.git/internal/failednodes"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// quorum counts the answers to one write. It belongs to one goroutine.
type quorum struct {
	sets  []layout.ReplicaSet
	nodes []object.NodeID
	// one makes a single member of each set enough.
	one bool
	// acked are the nodes that did it; failed those that will not, and why.
	acked  []object.NodeID
	failed map[object.NodeID]error
	// left are the nodes that the writer need not care for any more: they fetch the block
	// by themselves, or are told later that they missed it.
	left []object.NodeID
	// standby are witnesses, which are not open any more once the quorum is reached.
	standby []object.NodeID
}

func newQuorum(sets []layout.ReplicaSet, one bool) *quorum {
	return &quorum{sets: sets, nodes: members(sets), one: one}
}

// copied is what others may read while q changes. Refusals are not in it.
func (q *quorum) copied() *quorum {
	return &quorum{sets: q.sets, nodes: q.nodes, one: q.one, standby: q.standby, acked: slices.Clone(q.acked)}
}

// need is how many members of a set have to acknowledge.
func (q *quorum) need(s layout.ReplicaSet) int {
	if q.one {
		return 1
	}
	return s.Majority()
}

// members lists the nodes of all sets once each.
func members(sets []layout.ReplicaSet) []object.NodeID {
	var nodes []object.NodeID
	for _, s := range sets {
		for _, n := range s {
			if !slices.Contains(nodes, n) {
				nodes = append(nodes, n)
			}
		}
	}
	return nodes
}

// note counts what came of sending to a node.
func (q *quorum) note(o outcome) {
	if o.err != nil {
		if q.failed == nil {
			q.failed = make(map[object.NodeID]error)
		}
		q.failed[o.node] = o.err
		return
	}
	if !slices.Contains(q.acked, o.node) {
		q.acked = append(q.acked, o.node)
	}
	delete(q.failed, o.node)
}

// reached reports whether enough members of each set have acknowledged.
func (q *quorum) reached() bool { return q.enough(nil) }

// enough reports whether it would be reached if some open nodes acknowledged.
func (q *quorum) enough(some []object.NodeID) bool {
	for _, s := range q.sets {
		if count(s, q.acked)+count(s, some) < q.need(s) {
			return false
		}
	}
	return true
}

func count(s layout.ReplicaSet, nodes []object.NodeID) (n int) {
	for _, m := range s {
		if slices.Contains(nodes, m) {
			n++
		}
	}
	return n
}

// open lists the nodes worth asking (again): those that have not acknowledged
// and did not refuse for good, and are not left to themselves.
func (q *quorum) open() []object.NodeID {
	var open []object.NodeID
	for _, n := range q.nodes {
		if !slices.Contains(q.acked, n) && !final(q.failed[n]) && !slices.Contains(q.left, n) {
			open = append(open, n)
		}
	}
	if len(q.standby) > 0 && q.reached() {
		return q.withoutWitnesses(open)
	}
	return open
}

// failedLast orders the nodes that have failed in this write after the others.
func (q *quorum) failedLast(a, b object.NodeID) int {
	switch failedA, failedB := q.failed[a] != nil, q.failed[b] != nil; {
	case failedA == failedB:
		return 0
	case failedA:
		return 1
	}
	return -1
}

// hopeless reports whether refusals for good leave some set without enough.
func (q *quorum) hopeless() bool { return !q.enough(q.open()) }

// final reports whether asking the same node again soon is pointless.
func final(err error) bool {
	if err == nil {
		return false
	}
	switch fault.KindOf(err) {
	case fault.StorageFull, fault.Invalid, fault.Denied, fault.NotFound, fault.NotImplemented:
		return true
	}
	return false
}

// err explains why the quorum was missed: the kind that tells the caller most.
func (q *quorum) err(what string) error { return q.withFailedNodes(q.cause(what)) }

func (q *quorum) cause(what string) error {
	for _, k := range []fault.Kind{fault.Invalid, fault.Corrupt, fault.StorageFull, fault.Overloaded} {
		for _, err := range q.failed {
			if fault.Is(err, k) {
				return fault.Wrap(k, err, "%s: %d of %d replicas", what, len(q.acked), len(q.nodes))
			}
		}
	}
	for _, err := range q.failed {
		return fault.Wrap(fault.Unavailable, err, "%s: %d of %d replicas", what, len(q.acked), len(q.nodes))
	}
	return fault.New(fault.Unavailable, "%s: %d of %d replicas answered", what, len(q.acked), len(q.nodes))
}

// withFailedNodes records in err the replicas that have not acknowledged. If failures alone prevent
// a quorum, the other replicas may not have had the time to answer, and are left out.
func (q *quorum) withFailedNodes(err error) error {
	pending := slices.DeleteFunc(slices.Clone(q.nodes), func(n object.NodeID) bool { return q.failed[n] != nil || slices.Contains(q.acked, n) })
	if !q.enough(pending) {
		pending = nil
	}
	return failednodes.Wrap(err, slices.AppendSeq(pending, maps.Keys(q.failed))...)
}
