// Package layout decides which nodes hold which partition. It is pure: given
// roles and the previous assignment it computes the next one, and it answers
// where a partition lives.
package layout

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	mathbits "math/bits"
	"slices"

	"hangar.example/hangar.git/shared/domain/object"
)

// Partition is a slice of a ring: the top Bits bits of a hash.
type Partition uint16

// DefaultBits gives 256 partitions, with which a cluster is born.
const DefaultBits = 8

// MaxBits bounds the number of partitions to 4,096.
const MaxBits = 12

// manyNodes are enough that 4,096 partitions cost each of them no more than 256 cost a
// node that holds all.
const manyNodes = 64

// BitsFor is how many partitions, as bits, so many nodes of a service have without being
// told.
func BitsFor(nodes int) uint8 {
	if nodes < manyNodes {
		return DefaultBits
	}
	return MaxBits
}

// Name tells a partition of a ring with so many bits apart from those of every
// other number of partitions that the cluster had: it was born with 1<<born of them,
// whose names are their numbers. What is kept or said under a name stays true when
// partitions are split.
func (p Partition) Name(bits, born uint8) Partition {
	if bits == born {
		return p
	}
	return 1<<bits | p
}

// OfHash is the partition of a block.
func OfHash(h object.Hash, bits uint8) Partition {
	return Partition(binary.BigEndian.Uint16(h[:2]) >> (16 - bits))
}

// OfRow is the partition of all rows with this bucket and key.
func OfRow(b object.BucketID, key string, bits uint8) Partition {
	var room [len(b) + object.MaxKeyBytes]byte // on the stack: every request comes by here
	sum := sha256.Sum256(append(append(room[:0], b[:]...), key...))
	return Partition(binary.BigEndian.Uint16(sum[:2]) >> (16 - bits))
}

// ReplicaSet is the nodes that hold one partition, in order of preference for
// nobody in particular. Its majority is len/2+1.
type ReplicaSet []object.NodeID

// Majority is the size of a quorum of the set.
func (s ReplicaSet) Majority() int { return len(s)/2 + 1 }

// Has reports whether n is a member.
func (s ReplicaSet) Has(n object.NodeID) bool { return slices.Contains(s, n) }

// Ring is the assignment of one service's partitions to its nodes, in one
// epoch. It is immutable once published.
type Ring struct {
	// Epoch orders assignments; replicas fence on it. 0 means no assignment yet.
	Epoch uint64 `json:"epoch"`
	// Bits gives 1<<Bits partitions.
	Bits uint8 `json:"bits"`
	// Born is what Bits was before the partitions were split, 0 if they never were.
	Born uint8 `json:"born,omitempty"`
	// Nodes lists every node that appears below.
	Nodes []object.NodeID `json:"nodes"`
	// Assign holds, per partition, indices into Nodes.
	Assign [][]uint16 `json:"assign"`
	// Next is the assignment that a change leads to, nil when none is under
	// way. While it is set both sets of a partition count.
	Next [][]uint16 `json:"next,omitempty"`
	// Since holds, alongside Assign, the epoch in which each member came to
	// hold the partition without a break since. Missing entries mean 1. A node
	// that finds an epoch later than the one it remembers was away in between,
	// and must drop what it holds before it counts as a member.
	Since [][]uint64 `json:"since,omitempty"`
	// Witness, unless zero, is a member of every set of Assign that keeps no lasting copies,
	// and NextWitness the same of Next. Only rings of blocks have a witness: see witness.go.
	Witness     object.NodeID `json:"witness,omitzero"`
	NextWitness object.NodeID `json:"nextWitness,omitzero"`
	// LastIsWitness says that each partition has a witness of its own: the last member of its set in
	// Assign. NextLastIsWitness says the same of Next.
	LastIsWitness     bool `json:"lastIsWitness,omitempty"`
	NextLastIsWitness bool `json:"nextLastIsWitness,omitempty"`
}

// Joint reports whether a change of the assignment is under way.
func (r *Ring) Joint() bool { return r != nil && r.Next != nil }

// JoinedAt returns the epoch since which n is a member of p, in either
// assignment; false when it is none. A member that only the next assignment
// has joined in the ring's own epoch.
func (r *Ring) JoinedAt(p Partition, n object.NodeID) (epoch uint64, member bool) {
	if r == nil || int(p) >= len(r.Assign) {
		return 0, false
	}
	for i, m := range r.Assign[p] {
		if r.Nodes[m] != n {
			continue
		}
		if int(p) < len(r.Since) && i < len(r.Since[p]) {
			return r.Since[p][i], true
		}
		return 1, true
	}
	return r.Epoch, r.Joint() && r.set(r.Next[p]).Has(n)
}

// Gains returns the members that only the next assignment of p has.
func (r *Ring) Gains(p Partition) (nodes []object.NodeID) {
	if !r.Joint() {
		return nil
	}
	before := r.set(r.Assign[p])
	for _, n := range r.set(r.Next[p]) {
		if !before.Has(n) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// Changes reports whether p has other members, or another witness, in the next assignment.
func (r *Ring) Changes(p Partition) bool {
	if !r.Joint() {
		return false
	}
	return len(r.Assign[p]) != len(r.Next[p]) || len(r.Gains(p)) > 0 || r.WitnessOf(p) != r.FinalWitnessOf(p)
}

// Shrinks reports whether p has fewer members in the next assignment.
func (r *Ring) Shrinks(p Partition) bool { return r.Joint() && len(r.Next[p]) < len(r.Assign[p]) }

// Copies is how many members a partition has besides a witness, or is to have once a change
// under way has ended; 0 without an assignment. Some partitions may have fewer: see Without.
func (r *Ring) Copies() (most int) {
	if r == nil {
		return 0
	}
	sets := r.Assign
	if r.Joint() {
		sets = r.Next
	}
	for _, set := range sets {
		most = max(most, len(set))
	}
	if !r.FinalWitnessOf(0).IsZero() {
		most--
	}
	return most
}

// Moves counts the partitions that change hands.
func (r *Ring) Moves() (partitions int) {
	if !r.Joint() {
		return 0
	}
	for p := range r.Assign {
		if r.Changes(Partition(p)) {
			partitions++
		}
	}
	return partitions
}

// Split returns r with 1<<bits partitions, each a part of one before: its members
// are the same, since the same epochs, so nothing moves. A ring is split once, while
// it is at rest, and only as the beginning of a change: Begin makes the epoch by which
// nodes learn of it.
func (r *Ring) Split(bits uint8) *Ring {
	split := &Ring{Epoch: r.Epoch, Bits: bits, Born: r.Bits, Nodes: r.Nodes, Witness: r.Witness, LastIsWitness: r.LastIsWitness}
	parts := 1 << (bits - r.Bits)
	for p, set := range r.Assign {
		split.Assign = append(split.Assign, slices.Repeat([][]uint16{set}, parts)...)
		if p < len(r.Since) {
			split.Since = append(split.Since, slices.Repeat([][]uint64{r.Since[p]}, parts)...)
		}
	}
	return split
}

// Without returns the ring after r, one epoch later, in which nothing depends on nodes that
// are gone for good and had half of a partition: one of them is no member before the change
// any more. r itself if there is no such partition. It must be joint.
//
// That is safe although nobody was asked: of 2k members k+1 are a majority, which has k of
// any 2k-1 of them, and so has one in each majority of those. Whoever is to hold something
// after the change begins anew, as in every epoch.
func (r *Ring) Without(gone []object.NodeID) *Ring {
	less := *r
	less.Epoch++
	less.Assign, less.Since = slices.Clone(r.Assign), slices.Clone(r.Since)
	some := false
	for p, set := range r.Assign {
		last, left := 0, len(set)
		for i, m := range set {
			if slices.Contains(gone, r.Nodes[m]) {
				last, left = i, left-1
			}
		}
		if left == 0 || left != len(set)/2 || len(set)%2 == 1 {
			continue
		}
		some = true
		less.Assign[p] = slices.Delete(slices.Clone(set), last, last+1)
		if p < len(r.Since) && last < len(r.Since[p]) {
			less.Since[p] = slices.Delete(slices.Clone(r.Since[p]), last, last+1)
		}
	}
	if !some {
		return r
	}
	return &less
}

// BornBits is the number of bits that the ring was born with.
func (r *Ring) BornBits() uint8 { return cmp.Or(r.Born, r.Bits) }

// Name is the name of a partition of the ring.
func (r *Ring) Name(p Partition) Partition { return p.Name(r.Bits, r.BornBits()) }

// Named returns the partitions of r, from one to before another, that a name stands
// for: a part of one when there were more partitions then.
func (r *Ring) Named(name Partition) (from, to Partition) {
	bits := r.BornBits()
	if name >= 1<<bits {
		bits = uint8(mathbits.Len16(uint16(name)) - 1)
		name -= 1 << bits
	}
	if bits > r.Bits {
		name >>= bits - r.Bits
		return name, name + 1
	}
	return name << (r.Bits - bits), (name + 1) << (r.Bits - bits)
}

// Names are those of the partitions for which node n is asked. While a change is under
// way they are also the names from before a split, by which n is still asked.
func (r *Ring) Names(n object.NodeID) map[Partition]bool {
	names := map[Partition]bool{}
	if r == nil {
		return names
	}
	for i := range r.Assign {
		p := Partition(i)
		_, member := r.JoinedAt(p, n)
		if !member {
			continue
		}
		names[r.Name(p)] = true
		if r.Joint() && r.Holds(p, n) {
			names[p>>(r.Bits-r.BornBits())] = true
		}
	}
	return names
}

// Holds reports whether n is a member of p in the assignment in force.
func (r *Ring) Holds(p Partition, n object.NodeID) bool {
	return slices.ContainsFunc(r.Assign[p], func(m uint16) bool { return r.Nodes[m] == n })
}

// Begin returns the joint ring, one epoch later, that leads from r to the
// assignment a. Partitions keep the order of the members they keep.
func (r *Ring) Begin(a Assignment) *Ring {
	next := &Ring{Epoch: r.Epoch + 1, Bits: r.Bits, Born: r.Born, Nodes: slices.Clone(r.Nodes), Assign: r.Assign, Since: r.Since}
	next.Witness, next.NextWitness = r.Witness, a.Witness
	next.LastIsWitness, next.NextLastIsWitness = r.LastIsWitness, a.LastIsWitness
	index := make(map[object.NodeID]uint16, len(r.Nodes))
	for i, n := range next.Nodes {
		index[n] = uint16(i)
	}
	for _, n := range a.Nodes {
		if _, known := index[n]; !known {
			index[n] = uint16(len(next.Nodes))
			next.Nodes = append(next.Nodes, n)
		}
	}
	for _, set := range a.Assign {
		to := make([]uint16, len(set))
		for i, m := range set {
			to[i] = index[a.Nodes[m]]
		}
		next.Next = append(next.Next, to)
	}
	return next
}

// End returns the ring, one epoch later, that a joint ring leads to; with
// abort, the one it came from.
func (r *Ring) End(abort bool) *Ring {
	to, witness, last := r.Next, r.NextWitness, r.NextLastIsWitness
	if abort {
		to, witness, last = r.Assign, r.Witness, r.LastIsWitness
	}
	end := &Ring{Epoch: r.Epoch + 1, Bits: r.Bits, Born: r.Born, Witness: witness, LastIsWitness: last}
	index := map[object.NodeID]uint16{}
	for p, set := range to {
		members, since := make([]uint16, len(set)), make([]uint64, len(set))
		for i, m := range set {
			n := r.Nodes[m]
			at, known := index[n]
			if !known {
				at = uint16(len(end.Nodes))
				index[n], end.Nodes = at, append(end.Nodes, n)
			}
			members[i] = at
			since[i], _ = r.JoinedAt(Partition(p), n)
		}
		end.Assign, end.Since = append(end.Assign, members), append(end.Since, since)
	}
	return end
}

// Sets returns the replica sets of p: none when the ring is empty, one
// normally, two while p changes hands.
func (r *Ring) Sets(p Partition) []ReplicaSet {
	if r == nil || int(p) >= len(r.Assign) {
		return nil
	}
	sets := []ReplicaSet{r.set(r.Assign[p])}
	if r.Next != nil {
		sets = append(sets, r.set(r.Next[p]))
	}
	return sets
}

func (r *Ring) set(idx []uint16) ReplicaSet {
	s := make(ReplicaSet, len(idx))
	for i, n := range idx {
		s[i] = r.Nodes[n]
	}
	return s
}

// Partitions is the number of partitions of the ring.
func (r *Ring) Partitions() int { return 1 << r.Bits }
