package metaclient

import (
	"context"
	"slices"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
)

// nodeCounters holds the per-partition counters that one node reported.
type nodeCounters struct {
	node object.NodeID
	sums metaapi.PartitionCounters
}

// Counters implements metaapi.Rows. It asks a majority of each partition's replicas, and sums the
// highest counters reported for each partition.
func (c *Client) Counters(ctx context.Context, t metaapi.Table, b object.BucketID) (sum metaapi.Counters, err error) {
	one := c.readOne()
	err = c.askNodes(ctx, (*placement).all, one, &admitted{}, func(ctx context.Context, p *placement, nodes []object.NodeID) error {
		all := make([]*nodeCounters, len(nodes))
		for i, n := range nodes {
			all[i] = &nodeCounters{node: n}
		}

		q := hedgedQuery[*nodeCounters]{
			c: c, p: p, parts: (*placement).all, one: one,
			node:       func(n *nodeCounters) object.NodeID { return n.node },
			ask:        func(ctx context.Context, n *nodeCounters) error { return c.askCounters(ctx, n, t, b) },
			substitute: func(n object.NodeID) *nodeCounters { return &nodeCounters{node: n} },
		}

		found, err := q.run(ctx, all)
		if err == nil {
			sum, err = p.addUp(found)
		}
		return err
	})
	return sum, err
}

// askCounters fetches the counters of one node.
func (c *Client) askCounters(ctx context.Context, n *nodeCounters, t metaapi.Table, b object.BucketID) (err error) {
	err = c.askPage(ctx, n.node, func(ctx context.Context, _ int) (_ int, err error) {
		n.sums, err = metarpc.At(c.caller, n.node).Counters(ctx, t, b)
		return 0, err
	})
	if err != nil {
		return &lostNode{n.node, err}
	}
	return nil
}

// addUp sums the counters of all partitions. For each partition it takes the maximum that the
// partition's replicas reported, using the old replica set during a layout change. The given nodes
// are a majority, so at least one of them has each acknowledged write. A lagging replica may have
// missed a write or a delete, and taking the maximum keeps such a replica from letting a bucket
// exceed its quota.
//
// After a partition split, some nodes may still report counters for the unsplit partitions. While
// any node does so, all counters are compared per unsplit partition. addUp returns a lostNode error
// for a node that reports an unsplit partition if the parts of that partition have moved to
// different nodes.
func (p *placement) addUp(found []*nodeCounters) (sum metaapi.Counters, err error) {
	width := layout.Partition(1) // number of adjacent partitions that are counted as one
	for _, n := range found {
		for _, pc := range n.sums {
			from, to := p.ring.Named(pc.Partition)
			if to-from == 1 || int(to) > len(p.slots) || !p.holdsAny(from, to, n.node) {
				continue
			}
			if !p.sameReplicas(from, to) {
				return sum, &lostNode{n.node, fault.New(fault.Unavailable, "the node has not recounted its rows since the partitions were split")}
			}
			width = to - from
		}
	}

	most := make([]metaapi.Counters, len(p.slots)/int(width))
	for _, n := range found {
		own := make([]metaapi.Counters, len(most))
		for _, pc := range n.sums {
			if from, to := p.ring.Named(pc.Partition); int(to) <= len(p.slots) && p.ring.Holds(from, n.node) {
				own[from/width] = own[from/width].Plus(pc.Counters)
			}
		}
		for part, c := range own {
			m := &most[part]
			m.Count, m.Bytes = max(m.Count, c.Count), max(m.Bytes, c.Bytes)
		}
	}

	for _, m := range most {
		sum = sum.Plus(m)
	}
	return sum, nil
}

// holdsAny reports whether n is a replica of any partition in [from, to), in the old replica set
// during a layout change.
func (p *placement) holdsAny(from, to layout.Partition, n object.NodeID) bool {
	for ; from < to; from++ {
		if p.ring.Holds(from, n) {
			return true
		}
	}
	return false
}

// sameReplicas reports whether all partitions in [from, to) have the same replicas, in the old
// replica set during a layout change.
func (p *placement) sameReplicas(from, to layout.Partition) bool {
	return !slices.ContainsFunc(p.ring.Assign[from:to], func(set []uint16) bool { return !slices.Equal(set, p.ring.Assign[from]) })
}
