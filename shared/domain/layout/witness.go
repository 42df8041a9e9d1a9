package layout

import (
	"crypto/sha256"
	"encoding/binary"
	"math"
	"slices"

	"hangar.example/hangar.git/shared/domain/object"
)

// A witness turns an even number of replicas into an odd number of voters. It counts towards the
// majority of its replica set, but stores a block only while a full replica (a keeper) lacks that
// block. A ring has either one dedicated witness or one for each partition. See docs/adr/0041.

// WithWitness returns a copy of the assignment with the given node as the witness of every
// partition. The node must not be part of the assignment yet.
func (a Assignment) WithWitness(node object.NodeID) Assignment {
	index := uint16(len(a.Nodes))
	a.Witness = node
	a.Nodes = append(slices.Clone(a.Nodes), node)
	a.Assign = slices.Clone(a.Assign)
	for p, set := range a.Assign {
		a.Assign[p] = append(slices.Clone(set), index)
	}
	return a
}

// WithPartitionWitnesses returns a copy of the assignment in which each partition has one of the
// other nodes as its witness, if possible in a zone without a keeper. The nodes are those that
// Compute was given: all have capacity, and they outnumber the replicas.
//
// Weighted rendezvous hashing spreads the witnesses by capacity, and changes few of them when a
// node is added or removed.
func (a Assignment) WithPartitionWitnesses(nodes []Node) Assignment {
	return a.WithPartitionWitnessesAfter(&Ring{}, nodes)
}

// WithPartitionWitnessesAfter is WithPartitionWitnesses for a layout change. A witness has to take the
// blocks that a full keeper lacks, so it prefers the partition's previous members, which have them, and
// new nodes, which have space.
func (a Assignment) WithPartitionWitnessesAfter(previous *Ring, nodes []Node) Assignment {
	known := map[object.NodeID]bool{}
	for _, n := range previous.Nodes {
		known[n] = true
	}

	zones := map[object.NodeID]string{}
	for _, n := range nodes {
		zones[n.ID] = n.Zone
	}

	a.LastIsWitness = true
	a.Nodes = slices.Clone(a.Nodes)
	a.Assign = slices.Clone(a.Assign)
	for p, set := range a.Assign {
		witness := object.NodeID{}
		best := math.Inf(1)
		for _, n := range nodes {
			sum := sha256.Sum256(binary.BigEndian.AppendUint16(n.ID[:], uint16(p)))
			cost := -math.Log((float64(binary.BigEndian.Uint32(sum[:]))+0.5)/(1<<32)) / float64(n.Capacity)
			if slices.ContainsFunc(set, func(k uint16) bool { return zones[a.Nodes[k]] == n.Zone }) {
				cost *= 1e100 // more than any node of another zone costs
			}
			if known[n.ID] && !previous.Holds(Partition(p), n.ID) {
				cost *= 1e50 // matters less than the zone
			}
			if cost < best && !slices.ContainsFunc(set, func(k uint16) bool { return a.Nodes[k] == n.ID }) {
				witness, best = n.ID, cost
			}
		}

		if !slices.Contains(a.Nodes, witness) {
			a.Nodes = append(a.Nodes, witness)
		}
		a.Assign[p] = append(slices.Clone(set), uint16(slices.Index(a.Nodes, witness)))
	}
	return a
}

// WitnessOf returns the witness of partition p in the current assignment, or the zero id.
func (r *Ring) WitnessOf(p Partition) object.NodeID {
	if r.LastIsWitness {
		return r.Nodes[r.Assign[p][len(r.Assign[p])-1]]
	}
	return r.Witness
}

// FinalWitnessOf is WitnessOf once any layout change in progress has finished.
func (r *Ring) FinalWitnessOf(p Partition) object.NodeID {
	switch {
	case !r.Joint():
		return r.WitnessOf(p)
	case r.NextLastIsWitness:
		return r.Nodes[r.Next[p][len(r.Next[p])-1]]
	}
	return r.NextWitness
}

// FinalWitness returns the dedicated witness that the ring will have once any layout change in
// progress has finished.
func (r *Ring) FinalWitness() (node object.NodeID, has bool) {
	switch {
	case r.Joint():
		node = r.NextWitness
	case r != nil:
		node = r.Witness
	}
	return node, node != object.NodeID{}
}

// Witnessed reports whether the current assignment, or the target assignment of a layout change,
// has witnesses of either kind.
func (r *Ring) Witnessed() bool {
	return r != nil && (r.LastIsWitness || r.NextLastIsWitness || !r.Witness.IsZero() || !r.NextWitness.IsZero())
}

// StandsBy reports whether the node is a witness that is not about to become a full replica of
// partition p. A witness on standby fetches no blocks, and is sent a block only if the full
// replicas do not form a quorum.
func (r *Ring) StandsBy(p Partition, node object.NodeID) bool {
	switch {
	case !r.Witnessed():
		return false
	case !r.Joint():
		return node == r.WitnessOf(p)
	}
	return node == r.FinalWitnessOf(p) || node == r.WitnessOf(p) && !r.set(r.Next[p]).Has(node)
}

// Standby lists the witnesses of partition p that are not about to become full replicas (see
// StandsBy). The list has two nodes while one witness replaces another.
func (r *Ring) Standby(p Partition) (nodes []object.NodeID) {
	if !r.Witnessed() {
		return nil
	}
	for _, node := range []object.NodeID{r.WitnessOf(p), r.FinalWitnessOf(p)} {
		if node != (object.NodeID{}) && r.StandsBy(p, node) && !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}
