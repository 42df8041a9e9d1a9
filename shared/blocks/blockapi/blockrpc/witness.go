package blockrpc

import (
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// A witness is a node that counts towards a quorum like any other replica, but gets a block only if
// the full replicas cannot form a quorum by themselves. See docs/adr/0041.

// withoutWitnesses removes the witness nodes from the given slice, in place.
func (q *quorum) withoutWitnesses(nodes []object.NodeID) []object.NodeID {
	return slices.DeleteFunc(nodes, func(n object.NodeID) bool { return slices.Contains(q.standby, n) })
}

// writeSilence is how long a full replica may acknowledge no write before a witness stands in.
const writeSilence = 3 * time.Second

// writesHang detects a node that is not absent although its disk hangs, because it answers reads
// from memory.
func (r *record) writesHang() bool {
	return !r.unacked.IsZero() && time.Since(r.unacked) >= writeSilence
}

func (r *record) takesNoWrites() bool { return r.absent() || r.writesHang() }

// candidates returns the nodes that the block may be sent to now. Witness nodes are included only
// if too many full replicas are unresponsive or have failed. An overloaded full replica does not
// count as failed, or each burst of writes would fill the witness's disk. The caller holds mu.
func (h *health) candidates(q *quorum) []object.NodeID {
	if len(q.standby) == 0 {
		return q.open()
	}
	able := slices.DeleteFunc(q.withoutWitnesses(q.open()), func(n object.NodeID) bool {
		err := q.failed[n]
		return h.record(n).takesNoWrites() || err != nil && !fault.Is(err, fault.Overloaded) && !fault.Is(err, fault.OldEpoch)
	})
	if q.enough(able) {
		return q.withoutWitnesses(q.open())
	}
	return q.open()
}

// quorumUnreachable reports whether a write should fail without further waiting. A write fails
// early if the witness node's disk is full, and the full replicas that the quorum still needs are
// down or have long been unresponsive.
func (h *health) quorumUnreachable(q *quorum) bool {
	if !slices.ContainsFunc(q.standby, func(n object.NodeID) bool { return fault.Is(q.failed[n], fault.StorageFull) }) {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return !q.enough(slices.DeleteFunc(q.open(), func(n object.NodeID) bool {
		r := h.record(n)
		return r.Gone() && q.failed[n] != nil || r.Silence() > maxStallWait && !r.Gone()
	}))
}

// witnesses returns the witnesses of a block in the current ring.
func (c *Client) witnesses(h object.Hash) []object.NodeID {
	if !c.ring().Witnessed() {
		return nil
	}
	at, _ := c.place(h) // after an error, the placement has no witnesses
	return at.standby
}
