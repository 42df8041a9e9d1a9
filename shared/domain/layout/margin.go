package layout

import (
	"math"

	"hangar.example/hangar.git/shared/domain/object"
)

// Margin says how many more nodes may fail, whichever they are, before a guarantee ends. At 0 the
// guarantee holds, but the next failure may end it. Below 0 it has ended.
//
// Status, health, the planner and the recovery commands all derive fault tolerance from it.
type Margin struct {
	// Quorum guarantees that a majority of the replicas is up, so that requests succeed.
	Quorum int
	// Writes guarantees that every majority has a member that is up, so that no acknowledged write is
	// missing. It exceeds Quorum by one for an even number of replicas.
	Writes int
	// Copies guarantees that a replica other than the witness is up. It may lack recent writes.
	Copies int
	// AllUp is set if no replica is down.
	AllUp bool
}

// unlimited is the margin of no partitions at all.
var unlimited = Margin{Quorum: math.MaxInt, Writes: math.MaxInt, Copies: math.MaxInt, AllUp: true}

// HasQuorum reports whether requests succeed.
func (m Margin) HasQuorum() bool { return m.Quorum >= 0 }

// HasAllWrites reports whether every acknowledged write is on a node that is up.
func (m Margin) HasAllWrites() bool { return m.Writes >= 0 }

// HasCopy reports whether a full replica is up.
func (m Margin) HasCopy() bool { return m.Copies >= 0 }

// Least returns the margin of data that depends on both m and other.
func (m Margin) Least(other Margin) Margin {
	return Margin{
		Quorum: min(m.Quorum, other.Quorum),
		Writes: min(m.Writes, other.Writes),
		Copies: min(m.Copies, other.Copies),
		AllUp:  m.AllUp && other.AllUp,
	}
}

// Liveness reports whether a node counts as up.
type Liveness func(object.NodeID) bool

// OnlyUp counts the nodes as up that are true in the map.
func OnlyUp(up map[object.NodeID]bool) Liveness {
	return func(n object.NodeID) bool { return up[n] }
}

// AllUpExcept counts all nodes but the given ones as up.
func AllUpExcept(down ...object.NodeID) Liveness {
	return func(n object.NodeID) bool { return !ReplicaSet(down).Has(n) }
}

// Except also counts the given nodes as down.
func (up Liveness) Except(down ...object.NodeID) Liveness {
	return func(n object.NodeID) bool { return up(n) && !ReplicaSet(down).Has(n) }
}

// Margin returns the margin of one replica set. The witness is zero if there is none.
func (s ReplicaSet) Margin(witness object.NodeID, up Liveness) Margin {
	down, copies := 0, 0
	for _, n := range s {
		switch {
		case !up(n):
			down++
		case n != witness:
			copies++
		}
	}

	return Margin{
		Quorum: len(s) - down - s.Majority(),
		Writes: s.Majority() - down - 1,
		Copies: copies - 1,
		AllUp:  down == 0,
	}
}

// PartitionMargin returns the margin of partition p. During a layout change, requests need a quorum of
// both replica sets. Only the current set counts as holding data, because the next one may be incomplete.
func (r *Ring) PartitionMargin(p Partition, up Liveness) Margin {
	m := r.set(r.Assign[p]).Margin(r.WitnessOf(p), up)
	if r.Joint() {
		next := r.FinalMargin(p, up)
		m.Quorum = min(m.Quorum, next.Quorum)
		m.AllUp = m.AllUp && next.AllUp
	}
	return m
}

// FinalMargin returns the margin that partition p will have once any layout change has finished.
func (r *Ring) FinalMargin(p Partition, up Liveness) Margin {
	members := r.Assign[p]
	if r.Joint() {
		members = r.Next[p]
	}
	return r.set(members).Margin(r.FinalWitnessOf(p), up)
}

// MarginOf returns the least margin of all partitions of the rings.
func MarginOf(up Liveness, rings ...*Ring) Margin {
	m := unlimited
	for _, r := range rings {
		for p := range Partition(len(r.Assign)) {
			m = m.Least(r.PartitionMargin(p, up))
		}
	}
	return m
}
