package layout

import (
	"slices"

	"hangar.example/hangar.git/shared/domain/object"
)

// A witness is a small node that makes an even number of copies odd. The witness is a member
// of every replica set and counts for every majority, but stores a block only while a keeper
// (any other member) lacks that block. See docs/adr/0041.

// WithWitness returns a with the node as the witness of every partition. The node must
// hold nothing in a.
func (a Assignment) WithWitness(node object.NodeID) Assignment {
	index := uint16(len(a.Nodes))
	a.Witness, a.Nodes, a.Assign = node, append(slices.Clone(a.Nodes), node), slices.Clone(a.Assign)
	for p, set := range a.Assign {
		a.Assign[p] = append(slices.Clone(set), index)
	}
	return a
}

// FinalWitness is the witness of the ring once a change under way has ended.
func (r *Ring) FinalWitness() (node object.NodeID, has bool) {
	switch {
	case r.Joint():
		node = r.NextWitness
	case r != nil:
		node = r.Witness
	}
	return node, node != object.NodeID{}
}

// Witnessed reports whether either assignment has a witness.
func (r *Ring) Witnessed() bool {
	return r != nil && (r.Witness != object.NodeID{} || r.NextWitness != object.NodeID{})
}

// StandsBy reports whether the node is a witness that is not about to become a keeper of p.
// Such a node fetches nothing, and is sent a block only if the keepers are no quorum.
func (r *Ring) StandsBy(p Partition, node object.NodeID) bool {
	switch {
	case !r.Witnessed():
		return false
	case !r.Joint():
		return node == r.Witness
	}
	return node == r.NextWitness || node == r.Witness && !r.set(r.Next[p]).Has(node)
}

// Standby lists the members of p that stand by: two while a witness replaces another.
func (r *Ring) Standby(p Partition) (nodes []object.NodeID) {
	if !r.Witnessed() {
		return nil
	}
	for _, node := range []object.NodeID{r.Witness, r.NextWitness} {
		if node != (object.NodeID{}) && r.StandsBy(p, node) && !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}
