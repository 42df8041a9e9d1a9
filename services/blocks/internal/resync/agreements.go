package resync

import (
	"slices"

	"hangar.example/hangar.git/internal/rotation"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// agreements remembers the peers that had the same blocks as this node. While the node's own blocks
// stay the same, it asks these peers only in rotation. If a peer gets a block that this node has
// missed, the peer finds the difference and compares in detail. That ends all agreements here, so the
// next round fetches the block.
type agreements struct {
	sums     map[peer]blockapi.Digest // this node's digest at the time of each agreement
	round    int
	epoch    uint64
	detailed int64
	// rotating is set if the ring is so large that its nodes may leave peers out.
	rotating bool
}

// forget makes the next round ask every peer.
func (a *agreements) forget() { a.sums = map[peer]blockapi.Digest{} }

// beginRound ends the agreements that are outdated or have their turn. detailed is the value of
// store.Peer.DetailedComparisons.
func (a *agreements) beginRound(ring *layout.Ring, peers map[peer]blockapi.Partitions, detailed int64) {
	a.rotating = len(ring.Nodes)-1 > rotation.Comparisons && !ring.Joint()
	if !a.rotating || a.sums == nil || ring.Epoch != a.epoch || detailed != a.detailed {
		a.forget()
	}
	a.epoch = ring.Epoch
	a.detailed = detailed
	a.round++

	nodes := slices.DeleteFunc(slices.Clone(ring.Nodes), func(n object.NodeID) bool {
		return peers[peer{n, false}] == nil && peers[peer{n, true}] == nil
	})
	for _, n := range rotation.Select(nodes, rotation.Comparisons, a.round) {
		delete(a.sums, peer{n, false})
		delete(a.sums, peer{n, true})
	}
}

// holds reports whether the agreement with a peer still holds, and ends it otherwise.
func (a *agreements) holds(with peer, mine blockapi.Digest) bool {
	if sum, ok := a.sums[with]; ok && sum.Same(mine) {
		return true
	}
	delete(a.sums, with)
	return false
}

// record notes a peer's answer, and returns false if the nodes must compare in detail. An empty peer
// has nothing to fetch, but in a rotating ring it must learn that it lacks blocks.
func (a *agreements) record(with peer, mine, theirs blockapi.Digest) bool {
	agreed := theirs.Same(mine) || theirs.Refs == 0 && (with.witness || !a.rotating)
	if agreed {
		a.sums[with] = mine
	}
	return agreed
}
