package layout

import (
	"bytes"
	"cmp"
	"math/bits"
	"slices"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// MaxReplicationFactor bounds how many copies a cluster can keep.
const MaxReplicationFactor = 7

// Node is what placement knows of a node.
type Node struct {
	ID   object.NodeID
	Zone string
	// Capacity in bytes; only ratios matter. Nodes of capacity 0 get nothing.
	Capacity int64
}

// Input is what an assignment is computed from.
type Input struct {
	Bits              uint8
	ReplicationFactor int
	// ZoneRedundancy is the least number of zones each partition must span; 0
	// asks for as many as the nodes allow.
	ZoneRedundancy int
	Nodes          []Node
	// Previous is the ring to stay close to; nil for a first assignment.
	Previous *Ring
	// MaxPartitions limits the nodes that it names, for example to their free space.
	MaxPartitions map[object.NodeID]int
}

// room returns the number of partitions of the given size that a node can hold.
func (in Input) room(n Node, size int64) int64 {
	room := min(n.Capacity/size, 1<<in.Bits)
	if limit, limited := in.MaxPartitions[n.ID]; limited {
		return min(room, int64(limit))
	}
	return room
}

// Assignment is the outcome: which nodes hold each partition.
type Assignment struct {
	Nodes  []object.NodeID
	Assign [][]uint16
	// PartitionBytes is the largest size every partition may have at once, so
	// the usable capacity is PartitionBytes × partitions.
	PartitionBytes int64
	// Moves is how many replicas sit on a node that did not hold them before.
	Moves int
	// Witness, unless zero, is the node that WithWitness added to every partition.
	Witness object.NodeID
	// LastIsWitness is set by WithPartitionWitnesses.
	LastIsWitness bool
}

// Bits gives the number of partitions.
func (a Assignment) Bits() uint8 { return uint8(bits.Len(uint(len(a.Assign))) - 1) }

// Compute places every partition on ReplicationFactor different nodes in at
// least ZoneRedundancy zones, first such that partitions may be as large as
// possible, then such that as few replicas as possible move. The idea is that of
// "An optimal layout for Garage" (Auvolat, Reynaud; 2022): capacity by max flow,
// moves by least cost. The same input always gives the same result.
func Compute(in Input) (Assignment, error) {
	nodes, err := usable(&in)
	if err != nil {
		return Assignment{}, err
	}
	size, err := partitionSize(in, nodes)
	if err != nil {
		return Assignment{}, err
	}
	p := newPlacement(in, nodes, size)
	p.keepPrevious()
	for p.missing > 0 {
		if !p.measure() {
			return Assignment{}, fault.New(fault.Internal, "layout: no assignment at the computed partition size")
		}
		p.augment()
	}
	return p.result(size), nil
}

// usable validates in, resolves "as many zones as possible", and returns the
// nodes with capacity in a canonical order.
func usable(in *Input) ([]Node, error) {
	if in.Bits < 1 || in.Bits > MaxBits {
		return nil, fault.New(fault.Invalid, "layout: partition bits %d are not within 1 to %d", in.Bits, MaxBits)
	}
	if in.ReplicationFactor < 1 || in.ReplicationFactor > MaxReplicationFactor {
		return nil, fault.New(fault.Invalid, "layout: replication factor %d is not within 1 to %d", in.ReplicationFactor, MaxReplicationFactor)
	}
	var nodes []Node
	zones := map[string]bool{}
	for _, n := range in.Nodes {
		if n.Capacity > 0 {
			nodes = append(nodes, n)
			zones[n.Zone] = true
		}
	}
	slices.SortFunc(nodes, func(a, b Node) int {
		return cmp.Or(cmp.Compare(a.Zone, b.Zone), bytes.Compare(a.ID[:], b.ID[:]))
	})
	if len(nodes) < in.ReplicationFactor {
		return nil, fault.New(fault.Invalid, "layout: %d nodes with capacity are too few for %d copies", len(nodes), in.ReplicationFactor)
	}
	in.ZoneRedundancy = cmp.Or(in.ZoneRedundancy, min(in.ReplicationFactor, len(zones)))
	if in.ZoneRedundancy < 1 || in.ZoneRedundancy > in.ReplicationFactor {
		return nil, fault.New(fault.Invalid, "layout: zone redundancy %d is not within 1 to the replication factor %d", in.ZoneRedundancy, in.ReplicationFactor)
	}
	if in.ZoneRedundancy > len(zones) {
		return nil, fault.New(fault.Invalid, "layout: %d zones are too few for zone redundancy %d", len(zones), in.ZoneRedundancy)
	}
	return nodes, nil
}

// partitionSize finds the largest size s, in bytes, for which an assignment
// exists when node n may hold floor(capacity/s) partitions.
//
// All partitions are alike, so a fractional solution can be made symmetric,
// and flows with integral bounds that have a fractional solution have an
// integral one. Hence the min-cut conditions of a single averaged partition
// decide, without building the graph.
func partitionSize(in Input, nodes []Node) (int64, error) {
	parts := int64(1) << in.Bits
	var total int64
	for _, n := range nodes {
		total += n.Capacity / parts
	}
	lo, hi := int64(0), total/int64(in.ReplicationFactor)+2
	for hi-lo > 1 {
		mid := lo + (hi-lo)/2
		if feasible(in, nodes, mid) {
			lo = mid
		} else {
			hi = mid
		}
	}
	if lo == 0 {
		return 0, fault.New(fault.Invalid, "layout: capacities are too small for %d copies of %d partitions in %d zones", in.ReplicationFactor, parts, in.ZoneRedundancy)
	}
	return lo, nil
}

func feasible(in Input, nodes []Node, size int64) bool {
	parts := int64(1) << in.Bits
	spread, rest := int64(in.ZoneRedundancy), int64(in.ReplicationFactor-in.ZoneRedundancy)
	var distinct, extra, both int64 // min-cut sides: the spread replicas, the rest, all
	for i := 0; i < len(nodes); {
		var room int64 // what the zone can take
		zone := nodes[i].Zone
		for ; i < len(nodes) && nodes[i].Zone == zone; i++ {
			room += in.room(nodes[i], size)
		}
		distinct += min(room, parts)
		extra += min(room, rest*parts)
		both += min(room, (rest+1)*parts)
	}
	return distinct >= spread*parts && extra >= rest*parts && both >= (spread+rest)*parts
}
