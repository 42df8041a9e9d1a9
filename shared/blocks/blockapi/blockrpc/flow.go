package blockrpc

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/failednodes"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

const (
	// firstWindow is the initial flow control window of a node, which limits the bytes in flight to
	// the node. The window can grow up to maxWindow.
	firstWindow = 4 << 20
	maxWindow   = 64 << 20
	// minRemoteWindow is the lower bound on the flow control window of a node in another zone, so
	// that the link stays busy while the node syncs a block to disk.
	minRemoteWindow = 3 << 20
	// A node's flow control window grows if the node acknowledges a block within growWindowBelow, and
	// halves if the node takes longer than shrinkWindowAbove. Adapting the window keeps the queue in
	// front of a slow link short, so that queued blocks are not mistaken for lost blocks.
	growWindowBelow, shrinkWindowAbove = time.Second / 2, time.Second
)

// selection is the set of nodes that one attempt sends a block to.
type selection struct {
	nodes []object.NodeID
	// probing is true if the selection includes an unresponsive node, which gets the block to test
	// whether the node is back.
	probing bool
	// crossOnce is true if nodes in other zones were skipped, and will fetch the block from a replica
	// instead.
	crossOnce bool
	// The channel `lost` is closed if the liveness probe finds that the selected remote node is down.
	lost <-chan struct{}
}

// choose selects the nodes that get a block of n bytes in this attempt, and reserves space in their
// flow control windows. The caller must call endTransfer for each selected node.
//
// Every node with space in its window is selected, but only in one remote zone if the links are
// slow. Occasionally an unresponsive node is added, to test whether that node is back. Skipped
// nodes get the block later through repair. A call blocks only if a quorum needs a node with a full
// window, and blocked callers are served one at a time.
func (c *Client) choose(ctx context.Context, q *quorum, n int64) (selection, error) {
	if to, ok := c.reserve(q, n, false); ok {
		return to, nil
	}

	select {
	case c.line <- struct{}{}:
	case <-ctx.Done():
		return selection{}, c.health.noQuorumError(q)
	}
	defer func() { <-c.line }()
	defer c.health.clearAwaited()

	recheck := time.NewTicker(silence)
	defer recheck.Stop()

	for {
		room := c.health.windowOpened()
		if to, ok := c.reserve(q, n, true); ok {
			return to, nil
		}
		select {
		case <-room:
		case <-recheck.C: // a node may have become unresponsive meanwhile
		case <-ctx.Done():
			return selection{}, c.health.noQuorumError(q)
		}
	}
}

// reserve is the non-blocking part of choose. The result ok is false if too few flow control
// windows have space for a quorum. The parameter `first` is true for the blocked caller at the head
// of the queue. Other callers do not take the window space that the head of the queue is waiting
// for.
func (c *Client) reserve(q *quorum, n int64, first bool) (to selection, ok bool) {
	h := c.health
	h.mu.Lock()
	defer h.mu.Unlock()

	var nodes, absent, full []object.NodeID
	for _, node := range h.candidates(q) {
		r := h.record(node)
		room := r.flying == 0 || r.flying+n <= min(r.window, c.opts.StragglerBytes) ||
			r.flying+n <= minRemoteWindow && c.opts.Far(node)
		switch {
		case r.takesNoWrites() && room:
			absent = append(absent, node)
		case r.takesNoWrites():
		case !room || !first && slices.Contains(h.awaited, node):
			full = append(full, node)
		default:
			nodes = append(nodes, node)
		}
	}

	nodes, full = h.restrictToTarget(q, nodes, full, n)
	switch {
	case q.enough(nodes):
		nodes, to.crossOnce = h.selectRemote(q, nodes, n)
		for _, node := range absent {
			if to.crossOnce && c.opts.Far(node) {
				continue // the request to fetch the block also tests whether the node is back
			}
			if h.record(node).mayProbe() {
				nodes = append(nodes, node)
				to.probing = true
			}
		}
	case !q.enough(slices.Concat(nodes, full)) && q.enough(slices.Concat(nodes, absent)):
		nodes, to.crossOnce = h.selectRemote(q, slices.Concat(nodes, absent), n) // a quorum needs the unresponsive nodes
		nodes = h.addOfflineProbes(nodes, absent)
	default:
		if first {
			h.awaited = full
		}
		return selection{}, false
	}

	for _, node := range nodes {
		r := h.record(node)
		r.flying += n
		if r.unacked.IsZero() && len(q.standby) > 0 && !c.opts.Far(node) {
			r.unacked = time.Now()
		}
		r.RecordRequest()
	}

	to.nodes = nodes
	if to.crossOnce {
		to.lost = h.target.lost
		c.startProbe(q, nodes)
	}
	return to, true
}

// addOfflineProbes adds the offline nodes that are due for a probe. selectRemote cannot tell which of
// several offline nodes is back, and would choose the same one every time. The caller holds mu.
func (h *health) addOfflineProbes(selected, absent []object.NodeID) []object.NodeID {
	for _, node := range absent {
		r := h.record(node)
		if r.offline() && !slices.Contains(selected, node) && r.mayProbe() {
			selected = append(selected, node)
		}
	}
	return selected
}

// noQuorumError explains why no quorum could be selected: replicas are either unresponsive or too
// slow.
func (h *health) noQuorumError(q *quorum) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	present := slices.DeleteFunc(q.open(), func(node object.NodeID) bool { return h.record(node).absent() })
	if !q.enough(present) {
		absent := slices.DeleteFunc(q.open(), func(node object.NodeID) bool { return slices.Contains(present, node) })
		return failednodes.Wrap(fault.New(fault.Unavailable, "only %d of %d replicas answer", len(q.acked)+len(present), len(q.nodes)), absent...)
	}
	return q.withFailedNodes(fault.New(fault.Overloaded, "the replicas accept blocks too slowly"))
}

// transfer is a block in flight to one node.
type transfer struct {
	node  object.NodeID
	bytes int64
	sent  time.Time
	// takenBefore is the node's total of acknowledged bytes when the transfer began.
	takenBefore int64
}

// beginTransfer starts timing a transfer. The caller has already reserved space in the node's flow
// control window.
func (h *health) beginTransfer(node object.NodeID, n int64) transfer {
	h.mu.Lock()
	defer h.mu.Unlock()
	return transfer{node, n, time.Now(), h.record(node).taken}
}

// endTransfer frees a transfer's space in the flow control window, and adjusts the node's window
// and throughput estimate from the outcome. The result reports whether the node has recently
// answered any request.
func (h *health) endTransfer(t transfer, err error) (heard bool) {
	h.mu.Lock()
	defer h.mu.Unlock()

	r := h.record(t.node)
	n := t.bytes
	took := time.Since(t.sent)
	r.flying -= n
	kind := fault.KindOf(err)
	if !unanswered(err) && !r.unacked.IsZero() {
		r.unacked = (time.Time{})
		if r.flying > 0 {
			r.unacked = time.Now()
		}
	}

	r.replied(err)
	if err == nil {
		r.took = r.LastHeard()
		r.updateRate(t, took)
	}

	switch {
	case err == nil && took < growWindowBelow:
		r.window = min(r.window+n, maxWindow)
	case (took > shrinkWindowAbove || kind == fault.Overloaded) && time.Since(r.narrowed) > took:
		r.window = max(r.window/2, n)
		r.narrowed = time.Now()
	}
	h.wakeWaiters()
	return time.Since(r.LastHeard()) < silence
}

// clearAwaited lets all writers use the flow control windows that the first blocked writer was
// waiting for.
func (h *health) clearAwaited() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.awaited = nil
}

// windowOpened returns a channel that is closed when the next transfer frees space in a flow
// control window.
func (h *health) windowOpened() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.changed == nil {
		h.changed = make(chan struct{})
	}
	return h.changed
}

// wakeWaiters wakes the writer that waits for space in a flow control window. The caller holds mu.
func (h *health) wakeWaiters() {
	if h.changed != nil {
		close(h.changed)
		h.changed = nil
	}
}
