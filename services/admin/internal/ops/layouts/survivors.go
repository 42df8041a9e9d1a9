package layouts

import (
	"slices"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// survivors returns the members of a replica set that are not lost.
func survivors(set layout.ReplicaSet, lost []object.NodeID) layout.ReplicaSet {
	return slices.DeleteFunc(slices.Clone(set), func(n object.NodeID) bool { return slices.Contains(lost, n) })
}

// survival classifies the partitions of a ring, and reports whether all of them have a quorum.
func survival(ring *layout.Ring, lost []object.NodeID) (s adminv2.Survival, quorum bool) {
	up := layout.AllUpExcept(lost...)
	for p := range layout.Partition(len(ring.Assign)) {
		switch m := ring.PartitionMargin(p, up); {
		case m.HasAllWrites() && m.HasCopy():
			s.Complete++
		case m.HasCopy():
			s.Uncertain++
		default:
			s.Lost++
		}
	}
	return s, layout.MarginOf(up, ring).HasQuorum()
}

// forceQuorums rewrites the old assignment of a joint ring, so that the change can finish without the
// lost nodes. current is the ring that the nodes follow now, which may be joint too. Partitions that have
// a quorum stay as they are.
//
// The ring skips an epoch. A partition without survivors begins in that epoch, empty, on its first
// new replica. The caller must let metadata nodes serve from that epoch on.
func forceQuorums(ring, current *layout.Ring, lost []object.NodeID) (skipped uint64) {
	skipped = ring.Epoch
	assign := make([][]uint16, len(ring.Assign))
	since := make([][]uint64, len(ring.Assign))
	for p := range layout.Partition(len(ring.Assign)) {
		before := p >> (ring.Bits - current.Bits)
		for _, node := range sourceSet(current.Sets(before), lost) {
			if !slices.Contains(ring.Nodes, node) {
				ring.Nodes = append(ring.Nodes, node)
			}
			joined, _ := current.JoinedAt(before, node)
			assign[p] = append(assign[p], uint16(slices.Index(ring.Nodes, node)))
			since[p] = append(since[p], joined)
		}

		if len(assign[p]) == 0 {
			assign[p] = []uint16{ring.Next[p][0]}
			since[p] = []uint64{skipped}
		}
	}

	ring.Epoch++
	ring.Assign, ring.Since = assign, since
	if slices.Contains(lost, ring.Witness) {
		ring.Witness = object.NodeID{}
	}
	return skipped
}

// sourceSet returns the replica set from which a partition is rebuilt. If the partition has no quorum,
// any survivor may be the only one with a write, so the result's only quorum is all survivors.
func sourceSet(sets []layout.ReplicaSet, lost []object.NodeID) layout.ReplicaSet {
	old := sets[0]
	left := survivors(old, lost)
	if len(left) >= old.Majority() {
		return old
	}

	// The new replicas of an unfinished change may have data that the old survivors lack. They come
	// first, because the last member may be a witness.
	if dead := len(old) - len(left); dead >= old.Majority() {
		for _, node := range survivors(sets[len(sets)-1], lost) {
			if !left.Has(node) && len(left) < dead+2 { // more could not all be made part of the majority
				left = slices.Insert(left, 0, node)
			}
		}
	}

	// A majority of three or more survivors could omit one, so lost members raise the majority.
	result := slices.Clone(left)
	for _, node := range old {
		if result.Majority() < len(left) && !result.Has(node) {
			result = slices.Insert(result, 0, node)
		}
	}
	return result
}
