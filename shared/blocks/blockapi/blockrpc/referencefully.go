package blockrpc

import (
	"context"
	"slices"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockpb"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// ReferenceFully implements blockapi.Store. A write returns at a quorum, so it waits for the blocks that
// are still on their way to the other replicas, or that these have to fetch.
func (c *Client) ReferenceFully(ctx context.Context, owner blockapi.Owner, hashes []object.Hash) error {
	notified := map[object.NodeID]bool{}
	return patience.Retry{Delay: minRetry, MaxDelay: maxRetry, Within: c.opts.WriteTimeout}.Do(ctx, func() error {
		groups, err := c.group(hashes)
		if err != nil {
			return err
		}
		for _, g := range groups {
			for chunk := range slices.Chunk(g.hashes, MaxReferences) {
				if err := c.referenceAtAll(ctx, owner, g, chunk, notified); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// referenceAtAll asks each full replica of a group once. It reports missed writes only for the nodes that
// are not in notified yet, because each report postpones the notification.
func (c *Client) referenceAtAll(ctx context.Context, owner blockapi.Owner, g *placed, hashes []object.Hash, notified map[object.NodeID]bool) error {
	head, err := marshal(&blockpb.ReferenceRequest{Owner: ownerToWire(owner), Hashes: hashesToWire(hashes), Epoch: g.epoch})
	if err != nil {
		return err
	}

	members := newQuorum(g.sets, false).open()
	unconfirmed := slices.DeleteFunc(members, func(n object.NodeID) bool { return slices.Contains(g.standby, n) })
	silent, behind := len(unconfirmed), 0

	ctx, cancel := context.WithTimeout(ctx, c.opts.AttemptTimeout)
	defer cancel()
	err = c.caller.Gather(ctx, target(opReference, g.partition, slices.Clone(unconfirmed)), rpc.Message{Head: head}, func(a rpc.Answer) bool {
		at := slices.Index(unconfirmed, a.From)
		if at < 0 {
			return false
		}

		missing, err := missingFromWire(a.Message, a.Err)
		if len(missing) > 0 {
			behind++
			if !notified[a.From] {
				notified[a.From] = true
				c.reportMissed([]object.NodeID{a.From})
			}
		} else if err == nil {
			unconfirmed = slices.Delete(unconfirmed, at, at+1)
		}
		silent--
		return silent == 0
	})
	switch {
	case len(unconfirmed) == 0:
		return err
	case len(unconfirmed) == behind:
		return fault.Wrap(fault.Unavailable, blockapi.ErrCatchingUp, "block node %s lacks blocks", unconfirmed[0])
	}
	return fault.New(fault.Unavailable, "block node %s has not confirmed that it stores the blocks", unconfirmed[0])
}
