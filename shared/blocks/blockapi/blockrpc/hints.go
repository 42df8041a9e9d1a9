package blockrpc

import (
	"context"
	"slices"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockpb"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// hintSubject reaches a single node with hints. It is among the subjects for references, because every
// existing users.conf lets the services publish there.
func hintSubject(n object.NodeID) string {
	return rpc.NodeSubject(service, opReference, n) + "-" + opRelease
}

// Release implements blockapi.Store. A hint with prefixes goes only to the replicas of its blocks.
func (c *Client) Release(ctx context.Context, all ...blockapi.Released) {
	ring := c.ring()
	var broadcast []blockapi.Released
	byNode := map[object.NodeID][]blockapi.Released{}
	for _, r := range all {
		nodes := replicasOf(ring, r.Prefixes)
		if len(nodes) == 0 {
			broadcast = append(broadcast, r)
		}
		for n := range nodes {
			byNode[n] = append(byNode[n], r)
		}
	}

	Release(ctx, c.caller, broadcast...)
	for n, hints := range byNode {
		publishReleased(ctx, c.caller, hintSubject(n), hints)
	}
}

// replicasOf returns the nodes that may store the blocks, including witnesses and, during a layout
// change, the new replicas.
func replicasOf(ring *layout.Ring, blocks blockapi.Prefixes) map[object.NodeID]bool {
	if ring == nil || blocks == "" {
		return nil
	}

	nodes := map[object.NodeID]bool{}
	for _, h := range blocks.Hashes() {
		for _, n := range slices.Concat(ring.Sets(layout.OfHash(h, ring.Bits))...) {
			nodes[n] = true
		}
	}
	return nodes
}

// Release hints to all nodes that owners have died. It is for callers without a Client.
func Release(ctx context.Context, c rpc.Caller, all ...blockapi.Released) {
	publishReleased(ctx, c, rpc.ServiceSubject(service, opRelease), all)
}

func publishReleased(ctx context.Context, c rpc.Caller, subject string, all []blockapi.Released) {
	for some := range slices.Chunk(all, maxReleased) {
		w := releaseToWire(some[0])
		for _, r := range some[1:] {
			w.More = append(w.More, releaseToWire(r))
		}
		publishHint(ctx, c, subject, w)
	}
}

// Reading implements blockapi.Store.
func (c *Client) Reading(ctx context.Context, versions []object.VersionID) {
	for some := range slices.Chunk(versions, maxReading) {
		publishHint(ctx, c.caller, rpc.ServiceSubject(service, opRelease), readingToWire(some))
	}
}

func publishHint(ctx context.Context, c rpc.Caller, subject string, w *blockpb.Release) {
	head, err := marshal(w)
	if err != nil {
		return // a hint may be lost
	}
	c.Publish(ctx, subject, rpc.Message{Head: head})
}
