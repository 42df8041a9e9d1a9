package blockrpc

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockpb"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const (
	// A node is notified of missed writes only after no write has skipped the node for
	// missedQuietTime. By that time the node accepts blocks again, and a single comparison with other
	// replicas finds all the missed blocks.
	missedQuietTime = 2 * time.Second
	// missedRetryDelay is the delay before another attempt to notify a node that is down.
	missedRetryDelay = 5 * time.Second
)

// reportMissed records that a write finished without the given nodes, which may be down,
// partitioned or slow. Each node is notified once it is back, and then compares its blocks with the
// other replicas. A node that never gets the notification finds the missing blocks in its next
// periodic comparison.
func (c *Client) reportMissed(nodes []object.NodeID) {
	for _, n := range nodes {
		if c.health.recordMissed(n) {
			c.sends.Go(func() { c.notifyMissed(n) })
		}
	}
}

// notifyMissed waits until writes no longer skip a node, and then notifies the node that it has
// missed writes. One last attempt is made when the client closes.
func (c *Client) notifyMissed(node object.NodeID) {
	for wait, open := missedQuietTime, true; open; {
		open = patience.SleepAbout(c.open, wait) == nil
		wait = missedQuietTime
		last := c.health.lastMissed(node)
		if open && time.Since(last) < missedQuietTime/2 {
			continue
		}

		err := c.sendMissed(node)
		if fault.Is(err, fault.Unavailable) {
			wait = missedRetryDelay
		}
		if err == nil && c.health.recordNotified(node, last) {
			return
		}
	}
}

// sendMissed sends one notification of missed writes. The result is nil if the node has received
// the notification or has left the layout. A hung node receives the notification as soon as it
// resumes.
func (c *Client) sendMissed(node object.NodeID) error {
	ring := c.ring()
	if ring == nil || !slices.Contains(ring.Nodes, node) {
		return nil
	}

	head, err := marshal(&blockpb.ReferenceRequest{Missed: true})
	if err != nil {
		return err
	}

	ctx, timeout := c.open, c.opts.AttemptTimeout
	if ctx.Err() != nil {
		ctx = context.WithoutCancel(ctx)
		timeout = silence
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	_, err = c.caller.Call(ctx, target(opReference, 0, []object.NodeID{node}), rpc.Message{Head: head})
	return err
}

// recordMissed records that a write skipped a node. The result is true for the first skipped write
// since the node was last notified.
func (h *health) recordMissed(n object.NodeID) (first bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.record(n)
	first = r.missed.IsZero()
	r.missed = time.Now()
	return first
}

// lastMissed returns when a write last skipped a node.
func (h *health) lastMissed(n object.NodeID) time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.record(n).missed
}

// recordNotified records that a node was notified of the writes that it missed up to the given
// time. The result is false if the node has missed another write since that time.
func (h *health) recordNotified(n object.NodeID, last time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.record(n)
	r.RecordAnswer()
	if !r.missed.Equal(last) {
		return false
	}
	r.missed = time.Time{}
	return true
}
