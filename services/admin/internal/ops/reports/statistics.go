package reports

import (
	"cmp"
	"context"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/ops/layouts"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Statistics sum the cluster up.
type Statistics struct {
	Buckets int
	// Objects of all buckets; nil when they could not be counted in time.
	Objects *metaapi.Counters
	// DataAvailable and MetaAvailable are how many bytes more can be written
	// before some node is full; nil when that of no node is known.
	DataAvailable, MetaAvailable *int64
	// Incomplete says that the room of some nodes is not known.
	Incomplete bool
}

// Statistics looks at all buckets and nodes, until ctx ends.
func (o *Ops) Statistics(ctx context.Context) Statistics {
	v := o.View()
	s := Statistics{Buckets: len(v.BucketIDs())}
	if sum, err := o.countAll(ctx); err == nil {
		s.Objects = &sum
	} else {
		o.Log.WarnContext(ctx, "counting all buckets", "error", err)
	}
	if v.Layout == nil {
		return s
	}
	free := map[object.NodeID]ops.Node{}
	for _, n := range o.Fleet.Cached() {
		if n.Up && n.TotalBytes > 0 {
			free[n.ID] = n
		}
	}
	s.DataAvailable = s.room(&v.Layout.Blocks, free)
	s.MetaAvailable = s.room(&v.Layout.Meta, free)
	return s
}

// room is how much fits into a ring: partitions fill evenly, so the disk with the
// least room for each of the partitions on it decides. Nodes may share one.
func (s *Statistics) room(ring *layout.Ring, nodes map[object.NodeID]ops.Node) (all *int64) {
	held, _ := layouts.PartitionUse(ring, nil)
	disk := func(n ops.Node) string { return cmp.Or(n.FileSystem, n.ID.String()) }
	on := map[string]int{}
	for n, partitions := range held {
		if node, ok := nodes[n]; ok {
			on[disk(node)] += partitions
		}
	}
	for n := range held {
		node, ok := nodes[n]
		if !ok {
			s.Incomplete = true
			continue
		}
		if fits := node.AvailableBytes / int64(max(on[disk(node)], 1)) * int64(len(ring.Assign)); all == nil || fits < *all {
			all = &fits
		}
	}
	return all
}

func (o *Ops) countAll(ctx context.Context) (sum metaapi.Counters, err error) {
	if err := ops.NeedRows(o.Rows); err != nil {
		return sum, err
	}
	return o.Rows.Counters(ctx, metaapi.Objects, object.BucketID{})
}
