package metaclient

import (
	"context"
	"errors"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/wire/outage"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// staleReadTimeout bounds a stale read from the reachable nodes. A stale read is the last fallback
// when there is no quorum.
const staleReadTimeout = 2 * time.Second

// errStaleWrite reports a programming error: a write in a metaapi.Scope that allows stale reads.
var errStaleWrite = fault.New(fault.Internal, "a write that may rest on a stale read")

// staleReadOutage returns the zone outage that made a read fail with err. It returns nil if the
// read failed for another reason, or if ctx does not allow stale reads.
func staleReadOutage(ctx context.Context, err error) *outage.Outage {
	if err == nil || metaapi.StaleOf(ctx) == nil {
		return nil
	}
	return outage.Of(err)
}

// getStale reads rows from their reachable replicas, without a quorum and without writing anything
// back. It returns the same errors as Get, including Unavailable for a row with no reachable
// replica.
func (c *Client) getStale(ctx context.Context, keys []metaapi.RowKey, out *outage.Outage) []metaapi.Got {
	ctx, cancel := context.WithTimeout(ctx, staleReadTimeout)
	defer cancel()

	got, ops := make([]metaapi.Got, len(keys)), make([]*operation, 0, len(keys))
	at := make([]int, 0, len(keys))
	p := c.place()
	for i := range keys {
		s := p.slot(&keys[i])
		if len(s.config.Sets) == 0 || s.config.Sets[0]&^c.silent(s, out) == 0 {
			got[i].Err = fault.Wrap(fault.Unavailable, out, "no replica of the row is reachable")
			continue
		}
		ops = append(ops, &operation{Client: c, key: &keys[i], co: c.newRead(ctx), without: out})
		at = append(at, i)
	}

	c.runMany(ctx, ops)
	for i, o := range ops {
		got[at[i]] = metaapi.Got{Row: rowOf(&o.result), Err: o.failed}
		if o.failed == nil {
			metaapi.StaleOf(ctx).Note(out.Since(), false)
		}
	}
	return got
}

// reachable returns the target of a stale read without the replicas in unreachable zones.
func (o *operation) reachable(all rpc.Target) rpc.Target {
	t := rpc.Target{Subject: all.Subject}
	for i, n := range all.Nodes {
		if o.without.Silent(o.zone(n)) {
			continue
		}
		t.Nodes = append(t.Nodes, n)
		if all.Doors != nil {
			t.Doors = append(t.Doors, all.Doors[i])
		}
	}
	return t
}

// listStale lists the rows of the reachable nodes. If the reachable nodes lack some partitions, the
// listing never appears complete: its last page has More set, and the request for the next page
// fails.
func (c *Client) listStale(ctx context.Context, l *listing, fromKey, fromSub string, out *outage.Outage) (page metaapi.Page, err error) {
	err = c.askReachable(ctx, l.parts(), out, func(ctx context.Context, p *placement, nodes []object.NodeID, a *admitted, partial bool) error {
		m := newMerge(c, p, l, nodes, fromKey, fromSub)
		m.stale, m.admitted = true, a.revision
		if page, err = m.page(ctx); err == nil && partial {
			page.More, err = true, partialPageError(len(page.Entries), out)
		}
		return err
	})
	return page, err
}

// partialPageError returns an error for an empty page of a partial listing, since only unreachable
// nodes can have further rows.
func partialPageError(entries int, out *outage.Outage) error {
	if entries > 0 {
		return nil
	}
	return fault.Wrap(fault.Unavailable, out, "the rest of the listing is on unreachable nodes")
}

// askReachable calls f with the reachable nodes. It retries after a layout change, an outdated
// authorization or the loss of a node, until staleReadTimeout. The argument `partial` tells f that
// some of the requested partitions have no reachable replica.
func (c *Client) askReachable(ctx context.Context, parts func(*placement) []layout.Partition, out *outage.Outage,
	f func(_ context.Context, _ *placement, nodes []object.NodeID, a *admitted, partial bool) error,
) error {
	ctx, cancel := context.WithTimeout(ctx, staleReadTimeout)
	defer cancel()

	a, err := admit(ctx)
	if err != nil {
		return err
	}

	lost := map[object.NodeID]bool{}
	for {
		p := c.place()
		nodes := slices.DeleteFunc(slices.Clone(p.ring.Nodes), func(n object.NodeID) bool { return lost[n] || out.Silent(c.zone(n)) })
		held := 0
		all := parts(p)
		for _, part := range all {
			if slices.ContainsFunc(p.ring.Sets(part)[0], func(n object.NodeID) bool { return slices.Contains(nodes, n) }) {
				held++
			}
		}

		if held == 0 {
			return fault.Wrap(fault.Unavailable, out, "no replica is reachable")
		}
		err := f(ctx, p, nodes, &a, held < len(all))
		var old *oldRing
		var gone *lostNode
		var behind *behindNode

		switch {
		case err == nil:
			metaapi.StaleOf(ctx).Note(out.Since(), held < len(all))
			return nil
		case ctx.Err() != nil:
			return err
		case errors.As(err, &behind):
			a.behind(behind.revision)
			if err := a.renew(ctx); err != nil {
				return err
			}
		case errors.As(err, &old):
			c.awaitRing(ctx, old.epoch)
		case errors.As(err, &gone):
			lost[gone.node] = true
		default:
			return err
		}
	}
}
