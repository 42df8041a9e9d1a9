// Package resync makes what this node holds what it should hold. A queue in the
// index names blocks to be fetched, referred to or replaced; Worker works it
// off. Comparer finds what is missing by comparing digests with the other
// members of each partition. Mover fills partitions that the node comes to
// hold, and gives up what it no longer holds once all members have it.
//
// Nothing is taken for an owner that is dead: before a reference is taken over
// the metadata is asked, and when the owner is dead its holder gets a hint, so
// that references of the dead do not wander between nodes for ever. A partition
// that is filled as a whole takes its references as they are; the sweep
// verifies them later, as it does all others.
package resync

import (
	"slices"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// The wait after a try that failed: doubled each time, up to a bound.
const minBackoff, maxBackoff = 10 * time.Second, time.Hour

// backoff is the wait after the last of so many tries failed.
func backoff(tries uint32) time.Duration {
	return patience.BackoffDelay(minBackoff, maxBackoff, int(min(tries, 10)))
}

// offlineBackoff replaces backoff while a node that the repair needs does not answer. It grows to a
// minute, or to 0.1 seconds per failed repair if that is longer, because each attempt writes to the
// index and may read a corrupt copy.
func offlineBackoff(tries uint32, failedRepairs int64) time.Duration {
	return min(backoff(tries), max(time.Minute, time.Duration(failedRepairs)*time.Second/10))
}

// others lists the other members of a partition in all sets of ring, and says
// whether self is one.
func others(ring *layout.Ring, p layout.Partition, self object.NodeID) (nodes []object.NodeID, member bool) {
	for _, set := range ring.Sets(p) {
		for _, n := range set {
			switch {
			case n == self:
				member = true
			case !slices.Contains(nodes, n):
				nodes = append(nodes, n)
			}
		}
	}
	return nodes, member
}

// peer is another node in one of its roles: it may keep some partitions and witness others.
type peer struct {
	node    object.NodeID
	witness bool
}

// shared returns for each peer the partitions that self compares with that peer.
func shared(ring *layout.Ring, self object.NodeID) map[peer]blockapi.Partitions {
	with := map[peer]blockapi.Partitions{}
	for i := range ring.Partitions() {
		p := layout.Partition(i)
		peers, member := others(ring, p, self)
		if !member || ring.StandsBy(p, self) {
			continue
		}
		for _, node := range peers {
			n := peer{node, ring.StandsBy(p, node)}
			if with[n] == nil {
				with[n] = blockapi.NoPartitions(ring.Bits)
			}
			with[n].Add(p)
		}
	}
	return with
}

// questions is into how many parts all blocks are divided at least to be compared: the
// answer about a part that differs has the digests of all its leaves.
const questions = 16

// alike is how many partitions from p on, p included, the same nodes hold, and can be
// compared together. While partitions move each is compared by itself.
func alike(ring *layout.Ring, p layout.Partition, self object.NodeID) int {
	first, _ := others(ring, p, self)
	n, most := 1, ring.Partitions()/questions
	for ; n < most && int(p)+n < ring.Partitions() && !ring.Joint(); n++ {
		next, member := others(ring, p+layout.Partition(n), self)
		if !member || ring.WitnessOf(p+layout.Partition(n)) != ring.WitnessOf(p) || len(next) != len(first) || slices.ContainsFunc(next, func(o object.NodeID) bool { return !slices.Contains(first, o) }) {
			break
		}
	}
	return n
}

// Others lists the other nodes that hold a leaf, and says whether self does.
func Others(ring *layout.Ring, leaf blockapi.Leaf, self object.NodeID) (nodes []object.NodeID, member bool) {
	h := object.Hash{byte(leaf >> 8), byte(leaf)}
	return others(ring, layout.OfHash(h, ring.Bits), self)
}

// sources are the nodes that a partition is filled from, and how many of them are enough
// if they listed it completely: a quorum of the set in force, which meets every quorum that
// acknowledged something. A node that is in the set itself cannot count on that, and nobody
// may be left out; but one that was complete is one of those that meet every quorum. Nodes
// in skip were declared dead, and are left out as long as the others meet every
// quorum without them.
//
// A witness comes first: once listed it has adopted the epoch and drops nothing, and the
// keepers that are listed later have each block that the witness dropped before.
func sources(ring *layout.Ring, p layout.Partition, self object.NodeID, complete bool, skip []object.NodeID) (nodes []object.NodeID, enough int) {
	sets := ring.Sets(p)
	if len(sets) == 0 {
		return nil, 1
	}
	var dead []object.NodeID
	for _, n := range sets[0] {
		switch {
		case n == self:
		case slices.Contains(skip, n):
			dead = append(dead, n)
		default:
			nodes = append(nodes, n)
		}
	}
	if len(dead) >= sets[0].Majority() {
		nodes = append(nodes, dead...)
	}
	if i := slices.Index(nodes, ring.WitnessOf(p)); i > 0 {
		nodes[0], nodes[i] = nodes[i], nodes[0]
	}
	switch {
	case !sets[0].Has(self):
		return nodes, sets[0].Majority()
	case complete && self != ring.WitnessOf(p):
		return nodes, len(sets[0]) - sets[0].Majority()
	}
	return nodes, len(sets[0])
}

// filled reports whether a partition is complete once so many of its sources
// listed all they had, and so many of those were complete themselves.
func filled(nodes, enough, listed, complete int) bool {
	return listed == nodes || complete >= enough
}

// differing lists the leaves in which theirs holds something and mine not
// exactly the same.
func differing(mine, theirs map[blockapi.Leaf]blockapi.Digest) (leaves []blockapi.Leaf) {
	for leaf, d := range theirs {
		if !d.Same(mine[leaf]) {
			leaves = append(leaves, leaf)
		}
	}
	slices.Sort(leaves)
	return leaves
}

// few references between two leaves cost less than another question.
const few = 32

// stretches are the spans to list so that all of leaves, in order, are looked through:
// those with few references between them together. theirs says how many there are.
func stretches(leaves []blockapi.Leaf, theirs map[blockapi.Leaf]blockapi.Digest) (spans []blockapi.Span) {
	between := int64(0)
	for i, leaf := range leaves {
		if i > 0 {
			between = 0
			for l := leaves[i-1] + 1; l < leaf && between <= few; l++ {
				between += theirs[l].Refs
			}
		}
		if i == 0 || between > few {
			spans = append(spans, leaf.Span())
		}
		spans[len(spans)-1].Last = leaf.Span().Last
	}
	return spans
}

// except splits the references of entries, counted through, into those that
// are not in lacking.
func except(entries []blockapi.Entry, lacking map[int]bool) (rest []blockapi.Entry) {
	i := 0
	for _, e := range entries {
		kept := blockapi.Entry{Hash: e.Hash, StoredBytes: e.StoredBytes}
		for _, o := range e.Owners {
			if !lacking[i] {
				kept.Owners = append(kept.Owners, o)
			}
			i++
		}
		if len(kept.Owners) > 0 {
			rest = append(rest, kept)
		}
	}
	return rest
}
