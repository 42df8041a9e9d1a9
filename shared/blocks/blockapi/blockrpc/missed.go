package blockrpc

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockpb"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/patience"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const (
	// calm is how long no write has left a node out before the node is told that some
	// did: then it takes blocks again, and one look finds all that it missed.
	calm = 2 * time.Second
	// goneFor is the wait before another try at a node that is not there.
	goneFor = 5 * time.Second
)

// missed notes that a write ended without nodes, which may have been down, cut off or
// slow. Each is told once it is back, so that it looks for what it lacks. Who never
// heard it finds out when it next compares by itself.
func (c *Client) missed(nodes []object.NodeID) {
	for _, n := range nodes {
		if c.health.leftOut(n) {
			c.sends.Go(func() { c.tell(n) })
		}
	}
}

// tell tells a node that writes have left it out, once they no longer do. When the
// client closes there is one last try.
func (c *Client) tell(node object.NodeID) {
	for wait, open := calm, true; open; {
		open = patience.SleepAbout(c.open, wait) == nil
		wait = calm
		last := c.health.lastLeftOut(node)
		if open && time.Since(last) < calm/2 {
			continue
		}
		err := c.tellNow(node)
		if fault.Is(err, fault.Unavailable) {
			wait = goneFor
		}
		if err == nil && c.health.told(node, last) {
			return
		}
	}
}

// tellNow returns nil once the node has heard it, or left the layout. One that hangs
// hears it as soon as it goes on.
func (c *Client) tellNow(node object.NodeID) error {
	ring := c.ring()
	if ring == nil || !slices.Contains(ring.Nodes, node) {
		return nil
	}
	head, err := missedToWire(ring.Epoch)
	if err != nil {
		return err
	}
	ctx, most := c.open, c.opts.AttemptTimeout
	if ctx.Err() != nil {
		ctx, most = context.WithoutCancel(ctx), silence
	}
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	_, err = c.caller.Call(ctx, target(opReference, 0, []object.NodeID{node}), rpc.Message{Head: head})
	if fault.Is(err, fault.OldEpoch) {
		return nil // of an earlier version
	}
	return err
}

// missedToWire says that a node missed writes. One of an earlier version takes it for a
// request to refer to nothing.
func missedToWire(epoch uint64) ([]byte, error) {
	return marshal(&blockpb.ReferenceRequest{Owner: ownerToWire(blockapi.Owner{Key: "-"}), Epoch: epoch, Missed: true})
}

// leftOut notes that a write left a node out, and reports whether that is the first
// since the node was told.
func (h *health) leftOut(n object.NodeID) (first bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.record(n)
	first = r.missed.IsZero()
	r.missed = time.Now()
	return first
}

// lastLeftOut is when a write last left a node out.
func (h *health) lastLeftOut(n object.NodeID) time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.record(n).missed
}

// told notes that a node has heard of all until last, and reports whether that is all.
func (h *health) told(n object.NodeID, last time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.record(n)
	r.answer()
	if !r.missed.Equal(last) {
		return false
	}
	r.missed = time.Time{}
	return true
}
