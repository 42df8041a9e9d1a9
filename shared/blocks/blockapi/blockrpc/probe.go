package blockrpc

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockpb"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// An idle gateway does not notice that a zone has gone down. So each newly chosen remote receiver
// (the target) is probed in parallel with its first block. The target and the other remote
// candidates get an empty request, and the target counts as down if only the other candidates
// answer.

// After another node has answered the liveness probe, the chosen remote node must answer within
// probeRTTFactor times the other node's response time, or minProbeWait if that is longer. Progress
// on the block counts as an answer.
const probeRTTFactor, minProbeWait = 4, 400 * time.Millisecond

// startProbe starts the liveness probe of the current remote receiver, unless the probe has been
// started before. The given nodes are the nodes that get the block. The caller holds health.mu.
func (c *Client) startProbe(q *quorum, chosen []object.NodeID) {
	h, t := c.health, c.health.target
	if t.probed || h.record(t.node).absent() {
		return
	}
	others := slices.DeleteFunc(h.candidates(q), func(n object.NodeID) bool { return !h.far(n) || slices.Contains(chosen, n) })
	if len(others) > 0 {
		h.target.probed = true
		c.sends.Go(func() { c.probeTarget(t, others) })
	}
}

// probeTarget closes t.lost if one of the other nodes answers and the target does not.
func (c *Client) probeTarget(t remoteTarget, others []object.NodeID) {
	ring := c.ring()
	if ring == nil {
		return
	}

	head, err := marshal(&blockpb.ReferenceRequest{Owner: ownerToWire(blockapi.Owner{Key: "-"}), Epoch: ring.Epoch})
	if err != nil {
		return
	}

	ctx, cancel := context.WithTimeout(c.open, c.opts.AttemptTimeout)
	defer cancel()

	answers := make(chan outcome, len(others)+1)
	for _, node := range append(slices.Clip(others), t.node) {
		c.sends.Go(func() {
			_, err := c.caller.Call(ctx, target(opReference, 0, []object.NodeID{node}), rpc.Message{Head: head})
			answers <- outcome{node, err}
		})
	}

	var overdue <-chan time.Time
	for gone, late := false, false; !late && (!gone || overdue == nil); {
		select {
		case a := <-answers:
			switch {
			case a.node == t.node && !unanswered(a.err):
				return
			case a.node == t.node:
				gone = fault.Is(a.err, fault.Unavailable)
			case !unanswered(a.err) && overdue == nil:
				overdue = time.After(max(probeRTTFactor*time.Since(t.began), minProbeWait))
			}
		case <-overdue:
			late = true
		case <-ctx.Done():
			return
		}
	}
	c.health.markTargetLost(t)
}

// markTargetLost marks the remote receiver as down, unless that node has responded since it was
// chosen.
func (h *health) markTargetLost(t remoteTarget) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if r := h.record(t.node); r.LastHeard().Before(t.began) {
		r.RecordGone()
		close(t.lost)
	}
}
