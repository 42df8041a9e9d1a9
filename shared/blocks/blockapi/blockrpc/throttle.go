package blockrpc

import (
	"context"
	"slices"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// Turns limits the bandwidth that background work uses between zones. *allowance.Meter implements
// Turns.
type Turns interface {
	// Limited reports whether downloads from the given nodes may be throttled.
	Limited(from []object.NodeID) bool
	// Next waits until about the given number of bytes may be downloaded from one of the given nodes,
	// and returns that node. The caller must call the returned function after the download. Next
	// fails only with the error of ctx.
	Next(ctx context.Context, nodes []object.NodeID, bytes int64) (node object.NodeID, end func(), err error)
}

// typicalBlockBytes is the bandwidth reserved for a block of unknown size.
const typicalBlockBytes = 1 << 20

// fetchThrottled is like fetch, but obeys the bandwidth limit. Only one node is asked at a time,
// because a hedged request would spend bandwidth on a copy that is thrown away.
func (c *Client) fetchThrottled(ctx context.Context, nodes []object.NodeID, req getRequest) (fetched, []error) {
	c.health.order(nodes)
	var errs []error
	for len(nodes) > 0 {
		there := slices.DeleteFunc(slices.Clone(nodes), func(n object.NodeID) bool { return c.health.absent([]object.NodeID{n}) })
		if len(there) == 0 {
			there = nodes[:1]
		}

		node, end, err := c.opts.Turns.Next(ctx, there, typicalBlockBytes)
		if err != nil {
			return fetched{}, []error{err}
		}

		got, err := c.getFrom(ctx, node, req)
		end()
		if err == nil {
			return got, nil
		}
		errs = append(errs, err)
		nodes = slices.DeleteFunc(nodes, func(n object.NodeID) bool { return n == node })
	}
	return fetched{}, errs
}

// awaitBandwidth waits until the bandwidth limit allows a small request to a node.
func (c *Client) awaitBandwidth(ctx context.Context, node object.NodeID) error {
	if c.opts.Turns == nil {
		return nil
	}
	_, end, err := c.opts.Turns.Next(ctx, []object.NodeID{node}, 0)
	if err != nil {
		return fault.Wrap(fault.KindOf(err), err, "waiting for bandwidth")
	}
	end()
	return nil
}
