package blockrpc

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

const (
	// firstWindow is how many bytes may be on their way to a node nobody knows yet.
	firstWindow = 4 << 20
	widest      = 64 << 20
	// narrowestFar may always be on their way to another zone: the line is not to be idle
	// while a block is synced there.
	narrowestFar = 3 << 20
	// A node that takes a block within brisk is given more at once, one that lets
	// it wait for longer than sluggish is given less: so what queues before a slow
	// line is little, and is not taken for lost.
	brisk, sluggish = time.Second / 2, time.Second
)

// chosen are the nodes that a block goes to now.
type chosen struct {
	nodes []object.NodeID
	// probing says that one of them is absent, and asked whether it is back.
	probing bool
	// once says that other zones are left out, to fetch the block from one that has it.
	once bool
	// lost is closed if that zone turns out to be away.
	lost <-chan struct{}
}

// choose returns the nodes that a block of n bytes goes to now, and reserves room
// for it there: all that keep up, or those of one other zone where lines are slow, and
// now and then one that is absent, to see whether it is back. The others are left to the
// repair. Only where there is no quorum without them is their room waited for, in turn.
// settled must follow for each.
func (c *Client) choose(ctx context.Context, q *quorum, n int64) (chosen, error) {
	if to, ok := c.reserve(q, n, false); ok {
		return to, nil
	}
	select {
	case c.line <- struct{}{}:
	case <-ctx.Done():
		return chosen{}, c.health.lacking(q)
	}
	defer func() { <-c.line }()
	defer c.health.awaitNobody()
	look := time.NewTicker(silence)
	defer look.Stop()
	for {
		room := c.health.room()
		if to, ok := c.reserve(q, n, true); ok {
			return to, nil
		}
		select {
		case <-room:
		case <-look.C: // somebody may be absent by now
		case <-ctx.Done():
			return chosen{}, c.health.lacking(q)
		}
	}
}

// reserve is choose without the wait; not ok when there is no room for a quorum.
// first says that the caller's turn has come: others leave it the room that it waits for.
func (c *Client) reserve(q *quorum, n int64, first bool) (to chosen, ok bool) {
	h := c.health
	h.mu.Lock()
	defer h.mu.Unlock()
	var nodes, absent, full []object.NodeID
	for _, node := range h.candidates(q) {
		r := h.record(node)
		room := r.flying == 0 || r.flying+n <= min(r.window, c.opts.StragglerBytes) ||
			r.flying+n <= narrowestFar && c.opts.Far(node)
		switch {
		case r.absent() && room:
			absent = append(absent, node)
		case r.absent():
		case !room || !first && slices.Contains(h.awaited, node):
			full = append(full, node)
		default:
			nodes = append(nodes, node)
		}
	}
	nodes, full = h.narrow(q, nodes, full, n)
	switch {
	case q.enough(nodes):
		nodes, to.once = h.once(q, nodes, n)
		for _, node := range absent {
			if to.once && c.opts.Far(node) {
				continue // a word tells as well whether it is back
			}
			if h.record(node).mayProbe() {
				nodes, to.probing = append(nodes, node), true
			}
		}
	case !q.enough(slices.Concat(nodes, full)) && q.enough(slices.Concat(nodes, absent)):
		nodes, to.once = h.once(q, slices.Concat(nodes, absent), n) // there is nobody else
	default:
		if first {
			h.awaited = full
		}
		return chosen{}, false
	}
	for _, node := range nodes {
		r := h.record(node)
		r.flying += n
		if r.asked.IsZero() {
			r.asked = time.Now()
		}
	}
	if to.nodes = nodes; to.once {
		to.lost = h.turn.lost
		c.beginRollCall(q, nodes)
	}
	return to, true
}

// lacking says why there is no room for a quorum.
func (h *health) lacking(q *quorum) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	present := slices.DeleteFunc(q.open(), func(node object.NodeID) bool { return h.record(node).absent() })
	if !q.enough(present) {
		return fault.New(fault.Unavailable, "only %d of %d replicas answer", len(q.acked)+len(present), len(q.nodes))
	}
	return fault.New(fault.Overloaded, "the replicas take blocks too slowly")
}

// trip is a block on its way to a node.
type trip struct {
	node  object.NodeID
	bytes int64
	sent  time.Time
	// before is what the node had taken by then.
	before int64
}

// leaves begins a trip, for which room is reserved.
func (h *health) leaves(node object.NodeID, n int64) trip {
	h.mu.Lock()
	defer h.mu.Unlock()
	return trip{node, n, time.Now(), h.record(node).taken}
}

// settled gives back the room of a block that was sent to a node, and learns from
// what came of it. It reports whether the node has answered something of late.
func (h *health) settled(t trip, err error) (heard bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	r, n, took := h.record(t.node), t.bytes, time.Since(t.sent)
	r.flying -= n
	kind := fault.KindOf(err)
	if r.replied(err); err == nil {
		r.took = r.heard
		r.arrived(t, took)
	}
	switch {
	case err == nil && took < brisk:
		r.window = min(r.window+n, widest)
	case (took > sluggish || kind == fault.Overloaded) && time.Since(r.narrowed) > took:
		r.window, r.narrowed = max(r.window/2, n), time.Now()
	}
	h.tell()
	return time.Since(r.heard) < silence
}

// awaitNobody ends the turn of the first who waits for room.
func (h *health) awaitNobody() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.awaited = nil
}

// room is closed when some node has more room than now.
func (h *health) room() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.changed == nil {
		h.changed = make(chan struct{})
	}
	return h.changed
}

// tell wakes who waits for room. The caller holds mu.
func (h *health) tell() {
	if h.changed != nil {
		close(h.changed)
		h.changed = nil
	}
}
