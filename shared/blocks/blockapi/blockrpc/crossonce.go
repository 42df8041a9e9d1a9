package blockrpc

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockpb"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// A block crosses a slow link only once. The writer sends the block to the nodes of the local zone,
// and to as few remote nodes as a quorum needs. The remaining nodes get a fetch notice, which names
// a replica to fetch the block from. See docs/adr/0032.

const (
	// A link to another zone counts as slow if transferring a block takes at least slowLinkTime. On
	// faster links, all replicas get the block in parallel.
	slowLinkTime = 100 * time.Millisecond
	// maxStallWait bounds the wait for a node that has stopped making progress on a block.
	maxStallWait = 10 * time.Second
	// unknownTransferTime is the assumed transfer time of a block on an unmeasured link, which may be
	// slow.
	unknownTransferTime = 4 * time.Second
	// The remote node that receives this client's blocks is chosen again after targetLifetime, or
	// after targetIdleTimeout without a block.
	targetLifetime, targetIdleTimeout = 30 * time.Second, time.Second
	// switchSpeedup is how many times faster another remote node must be to replace the current
	// receiver while blocks are in flight. Switching receivers has a cost, because both nodes share
	// the uplink for a while.
	switchSpeedup = 2
	// fetchNoticeTries is the number of attempts to ask a node to fetch a block from a replica. If
	// all attempts fail, the node is only notified that it has missed writes.
	fetchNoticeTries = 3
)

// updateRate updates the node's throughput estimate after a successful transfer. The sample counts
// all bytes that the node acknowledged during the transfer, including bytes of other blocks. The
// caller holds health.mu.
func (r *record) updateRate(t transfer, took time.Duration) {
	r.taken += t.bytes
	rate := float64(r.taken-t.takenBefore) / max(took, time.Microsecond).Seconds()
	r.rate = cmp.Or(r.rate, rate)
	r.rate += (rate - r.rate) / 4
}

// transferTime estimates how long n more bytes take to reach the node, after the bytes already in
// flight. The result is 0 if the node's throughput has not been measured.
func (r *record) transferTime(n int64) (d time.Duration) {
	if r.rate > 0 {
		d = time.Duration(float64(r.flying+n) / r.rate * float64(time.Second))
	}
	return d
}

// remoteTarget is the node in another zone that currently gets this client's blocks. Only one
// remote node is used at a time, because two zones would share the sender's uplink, and each zone's
// measured throughput would be only a share of the uplink. With two receivers, the last block of an
// upload would be sent slowly on a nearly idle link.
type remoteTarget struct {
	node            object.NodeID
	began, lastUsed time.Time // when the node was first and last chosen
	// The channel `lost` is closed if the liveness probe finds that the node is down. The flag
	// `probed` is true once the probe has started.
	lost   chan struct{}
	probed bool
}

// compareRemote orders remote nodes by preference. Responsive nodes come before unresponsive nodes.
// Among responsive nodes, the current receiver comes first, then unmeasured nodes so that they get
// measured, then the rest by speed. The caller holds mu.
func (h *health) compareRemote(a, b object.NodeID) int {
	silent := func(r *record) time.Duration {
		switch {
		case r.Gone():
			return math.MaxInt64
		case r.absent():
			return r.Silence()
		}
		return 0
	}

	slowness := func(n object.NodeID) time.Duration {
		switch r := h.record(n); {
		case n == h.target.node && h.target.valid(r):
			return -1
		case n == h.target.node && r.rate > 0 && r.flying > 0:
			return time.Duration(float64(time.Hour) / r.rate / switchSpeedup)
		case r.rate > 0:
			return time.Duration(float64(time.Hour) / r.rate)
		}
		return 0
	}
	return cmp.Or(cmp.Compare(silent(h.record(a)), silent(h.record(b))), cmp.Compare(slowness(a), slowness(b)))
}

// valid reports whether the node should remain the remote receiver of this client's blocks. r holds
// the node's health state.
func (t remoteTarget) valid(r *record) bool {
	return time.Since(t.began) < targetLifetime && (r.flying > 0 || time.Since(t.lastUsed) < targetIdleTimeout)
}

// restrictToTarget filters both lists of nodes down to the nodes that selectRemote would choose.
// The first list holds the nodes with space in their flow control windows, and the second list the
// nodes without space. The lists stay unchanged if links are fast, or if the chosen nodes would not
// form a quorum. The caller holds mu.
func (h *health) restrictToTarget(q *quorum, nodes, full []object.NodeID, n int64) (_, _ []object.NodeID) {
	some, once := h.selectRemote(q, slices.Concat(nodes, full), n)
	if !once || !q.enough(some) {
		return nodes, full
	}
	other := func(node object.NodeID) bool { return !slices.Contains(some, node) }
	return slices.DeleteFunc(nodes, other), slices.DeleteFunc(full, other)
}

// stalled reports whether to abandon the running transfers of a block, and send the block to other
// nodes instead. Abandoning a transfer wastes the bytes already sent. So every receiving node must
// be down, or have made no progress for as long as resending the block would take.
func (h *health) stalled(flying, others []object.NodeID, b blockapi.Block, crossOnce bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()

	timeout := silence
	for _, n := range others {
		r := h.record(n)
		needs := min(r.transferTime(int64(len(b.Data))), maxStallWait)
		if r.rate == 0 && crossOnce {
			needs = unknownTransferTime
		}
		timeout = max(timeout, needs)
	}

	return !slices.ContainsFunc(flying, func(n object.NodeID) bool {
		r := h.record(n)
		return !r.Gone() && !r.writesHang() && r.Silence() < timeout
	})
}

// selectRemote filters out the remote nodes that should fetch a block of n bytes from a replica
// instead of receiving it from the writer. If a link is fast or no node is remote, all nodes are
// returned and crossOnce is false. The caller holds mu.
func (h *health) selectRemote(q *quorum, nodes []object.NodeID, n int64) (some []object.NodeID, crossOnce bool) {
	var remote []object.NodeID
	for _, node := range nodes {
		r := h.record(node)
		switch {
		case !h.far(node):
			some = append(some, node)
		case r.rate > 0 && float64(n)/r.rate < slowLinkTime.Seconds():
			return nodes, false
		default:
			remote = append(remote, node)
		}
	}

	if len(remote) == 0 {
		return nodes, false
	}
	slices.SortStableFunc(remote, h.compareRemote)
	// A node that answers with errors is responsive, and would otherwise be chosen for every attempt.
	slices.SortStableFunc(remote, q.failedLast)
	if first := remote[0]; first != h.target.node || !h.target.valid(h.record(first)) {
		h.target = remoteTarget{node: first, began: time.Now(), lost: make(chan struct{})}
	}

	h.target.lastUsed = time.Now()
	for i, node := range remote {
		if i > 0 && q.enough(some) {
			break
		}
		some = append(some, node)
	}
	return some, true
}

// sendFetchNotices asks the remote nodes that lack the block to fetch it from a remote replica.
// A node that cannot be reached now is notified later, as after any missed write.
func (w *write) sendFetchNotices(ctx context.Context) {
	c, q := w.client, w.quorum
	remote := slices.DeleteFunc(q.open(), func(n object.NodeID) bool { return !c.opts.Far(n) })
	holder := slices.IndexFunc(q.acked, c.opts.Far)
	if holder < 0 || len(remote) == 0 {
		return
	}

	head, err := marshal(&blockpb.ReferenceRequest{
		Owner: ownerToWire(w.owner), Hashes: w.block.Hash[:], Epoch: w.place.epoch, From: q.acked[holder][:],
	})
	present := c.health.reachable(remote)
	if err != nil || !w.holdForStragglers() {
		present = nil
	}

	retry := patience.Retry{Delay: minRetry, Jitter: true, Attempts: fetchNoticeTries, If: func(err error) bool { return fault.Is(err, fault.Indeterminate) }}
	errs := make([]error, len(present))
	var wg sync.WaitGroup
	for i, node := range present {
		wg.Go(func() {
			errs[i] = retry.Do(ctx, func() error { return c.sendFetchNotice(ctx, node, head) })
		})
	}
	wg.Wait()

	for _, node := range remote {
		i := slices.Index(present, node)
		q.left = append(q.left, node)
		if i < 0 || errs[i] != nil {
			c.reportMissed([]object.NodeID{node})
		}
	}
}

// reachable returns the responsive nodes, and occasionally an unresponsive node to test whether
// that node is back.
func (h *health) reachable(nodes []object.NodeID) (some []object.NodeID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, n := range nodes {
		if r := h.record(n); !r.absent() || r.mayProbe() {
			some = append(some, n)
		}
	}
	return some
}

// recordNoticeReply records a node's reply to a request to fetch a block from a replica.
func (h *health) recordNoticeReply(n object.NodeID, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.record(n).replied(err)
}

// sendFetchNotice asks one node to fetch a block from a replica.
func (c *Client) sendFetchNotice(ctx context.Context, node object.NodeID, head []byte) error {
	ctx, cancel := context.WithTimeout(ctx, c.opts.AttemptTimeout)
	defer cancel()
	c.health.asked(node)
	_, err := c.caller.Call(ctx, target(opReference, 0, []object.NodeID{node}), rpc.Message{Head: head})
	c.health.recordNoticeReply(node, err)
	return err
}
