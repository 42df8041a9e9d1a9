package antientropy

import (
	"slices"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// ErrUnrestorable means that lost rows may have had writes that no remaining replica has. Waiting does
// not help, so the operator has to decide.
var ErrUnrestorable = fault.New(fault.NotFound, "too few intact replicas are left to restore the lost rows")

// Sources decides from which replicas a node restores lost rows, and whether their answers suffice.
//
// During a layout change the sources are the old replica set, because every acknowledged write is on a
// majority of it. The restore must not wait for the change, whose copy may need the lost rows.
type Sources struct {
	Ring *layout.Ring
	Self object.NodeID
	// AcceptLoss lets the restore do without replicas that are corrupt too, or that fail while they are
	// being removed from the layout. It still waits for all others.
	AcceptLoss bool

	// listed has the result of each source's listing of the lost range.
	listed map[object.NodeID]error
}

// others returns the sources of partition p.
func (s *Sources) others(p layout.Partition) []object.NodeID {
	return slices.DeleteFunc(s.Ring.Sets(p)[0], func(n object.NodeID) bool { return n == s.Self })
}

// Online returns the nodes to ask for a row of partition p.
func (s *Sources) Online(p layout.Partition) []object.NodeID {
	return slices.DeleteFunc(s.others(p), func(n object.NodeID) bool {
		return s.listed[n] != nil && !fault.Is(s.listed[n], fault.Corrupt)
	})
}

// Check returns nil if the sources that have answered for partition p overlap every majority, so that
// one of them has each acknowledged write. The map has the result of each node that was heard. Errors:
// Unavailable, ErrUnrestorable.
func (s *Sources) Check(p layout.Partition, results map[object.NodeID]error) error {
	var answered []object.NodeID
	var temporary error
	for _, n := range s.others(p) {
		err, heard := results[n]
		switch {
		case heard && err == nil:
			answered = append(answered, n)
		case fault.Is(err, fault.Corrupt):
		case s.listed[n] != nil && s.isLeaving(n):
		case heard:
			temporary = fault.Wrap(fault.Unavailable, err, "waiting for node %s", n)
		default:
			temporary = fault.New(fault.Unavailable, "waiting for node %s, which does not answer", n)
		}
	}

	switch {
	case s.Ring.PartitionMargin(p, layout.ReplicaSet(answered).Has).HasAllWrites():
		return nil
	case temporary != nil:
		return temporary
	case s.AcceptLoss:
		return nil
	}
	return ErrUnrestorable
}

// isLeaving reports whether a running layout change leaves a node without partitions.
func (s *Sources) isLeaving(n object.NodeID) bool {
	index := uint16(slices.Index(s.Ring.Nodes, n))
	return s.Ring.Joint() && !slices.ContainsFunc(s.Ring.Next, func(set []uint16) bool { return slices.Contains(set, index) })
}
