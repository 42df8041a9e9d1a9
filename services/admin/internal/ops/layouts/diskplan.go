package layouts

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// DiskPlan is the part of the layout that a server with several disks wants.
type DiskPlan struct {
	Roles []catalog.Role
	// Leaving nodes hand their data over, and Lost nodes are not waited for.
	Leaving, Lost []object.NodeID
	// GivenUp are the Lost nodes that may have had the only copy of some data.
	GivenUp []object.NodeID
	// Copies is the replication factor of blocks while no other machine stores data. A higher one in
	// the layout is kept, unless Exactly is set.
	Copies  int
	Exactly bool
	// Outgrown has the former sizes of each disk. A role with such a capacity gets the present size.
	Outgrown map[string][]int64
}

// Nodes lists the nodes that the server runs.
func (p DiskPlan) Nodes() []object.NodeID {
	nodes := slices.Clone(p.Leaving)
	for _, r := range p.Roles {
		nodes = append(nodes, r.Node)
	}
	return nodes
}

// Replicas returns the replication factors of blocks and rows, as far as there are enough disks.
func (p DiskPlan) Replicas() (blocks, rows int) {
	blocks = min(p.Copies, countDisks(p.Roles, ops.ServiceBlocks))
	return blocks, min(max(3, blocks), countDisks(p.Roles, ops.ServiceMeta))
}

// changes returns the difference to a layout, or nil if there is none.
func (p DiskPlan) changes(l *catalog.Layout) *catalog.StagedLayout {
	var s catalog.StagedLayout
	own := 0
	added := slices.Clone(p.Roles)
	for _, r := range l.Roles {
		if i := slices.IndexFunc(added, func(wanted catalog.Role) bool { return wanted.Node == r.Node }); i >= 0 {
			grown := slices.Contains(p.Outgrown[added[i].Disk], r.CapacityBytes)
			if grown {
				r.CapacityBytes = added[i].CapacityBytes
			}
			if grown || r.Disk != added[i].Disk { // the operator's capacity, zone and tags stay
				r.Disk = added[i].Disk
				s.Changes = append(s.Changes, catalog.RoleChange{Node: r.Node, Role: &r})
			}
			own = own + 1
			added = slices.Delete(added, i, i+1)
		} else if slices.Contains(p.Leaving, r.Node) || slices.Contains(p.Lost, r.Node) {
			own = own + 1
			s.Changes = append(s.Changes, catalog.RoleChange{Node: r.Node})
		}
	}

	for _, r := range added {
		r.Zone = cmp.Or(ZoneOf(l, slices.Concat(p.Nodes(), p.Lost)), r.Zone)
		s.Changes = append(s.Changes, catalog.RoleChange{Node: r.Node, Role: &r})
	}
	if !p.Exactly {
		p.Copies = max(p.Copies, l.Blocks.Copies())
	}

	s.Copies, s.MetaCopies = l.Blocks.Copies(), l.Meta.Copies()
	if own == len(l.Roles) {
		s.Copies, s.MetaCopies = p.Replicas()
	}
	// A machine without any role is being removed from its cluster.
	if own == 0 || len(s.Changes) == 0 && s.Copies == l.Blocks.Copies() && s.MetaCopies <= l.Meta.Copies() {
		return nil
	}
	return &s
}

// ZoneOf returns the zone that the layout gives a machine's nodes, or "" if they have none or several.
// The operator may have assigned another one than the machine's setting.
func ZoneOf(l *catalog.Layout, nodes []object.NodeID) (zone string) {
	for _, r := range l.Roles {
		if !slices.Contains(nodes, r.Node) {
			continue
		}
		if zone != "" && zone != r.Zone {
			return ""
		}
		zone = r.Zone
	}
	return zone
}

// ApplyDisks takes one step towards a plan, and reports whether the plan is in place. The operator's
// staged changes are left alone.
func (o *Ops) ApplyDisks(ctx context.Context, p DiskPlan) (done bool, err error) {
	switch l := o.View().Layout; {
	case l == nil:
		return false, nil
	case p.awaitsRecovery(l):
		return false, o.recoverDisks(ctx, p)
	case l.Change != nil:
		return false, o.unblock(ctx, l, p.Lost)
	case p.changes(l) == nil:
		return !o.freeingSpace(ctx, p, l) && !slices.ContainsFunc(p.Leaving, func(n object.NodeID) bool {
			return o.Duty(ops.ServiceMeta, n) != adminv2.DutyNone || o.Duty(ops.ServiceBlocks, n) != adminv2.DutyNone
		}), nil
	}

	l, expect, err := o.Store.Layout(ctx)
	if err != nil || l.Change != nil || p.changes(l) == nil {
		return false, err
	}

	o.Fleet.Refresh(ctx, 0) // a new disk has only just started
	next, err := o.placeWithin(o.measure(ctx), l, p.changes(l))
	if err != nil {
		return false, err
	}

	rev, err := o.Store.ApplyLayout(ctx, next.Layout, expect, 0)
	if err != nil {
		return false, err
	}
	o.RecordHistory(ctx, &next.Layout)
	return false, o.Mirror.WaitRevision(ctx, rev)
}

// CheckSpace returns a NoSpaceError if the data of a plan would not fit, and otherwise nil. During a
// layout change, it assumes the result of that change.
func (o *Ops) CheckSpace(ctx context.Context, p DiskPlan) *NoSpaceError {
	l := o.View().Layout
	if l == nil {
		return nil
	}
	l = l.Settled()
	l.Change = nil
	changes := p.changes(l)
	if changes == nil {
		return nil
	}

	o.Fleet.Refresh(ctx, 0)
	_, err := o.placeWithin(o.measure(ctx), l, changes)
	full, _ := errors.AsType[*NoSpaceError](err)
	return full
}

// freeingSpace reports whether a nearly full disk has yet to drop the blocks that it has handed over.
// Uploads would still be refused, so the change is not complete for the operator.
func (o *Ops) freeingSpace(ctx context.Context, p DiskPlan, l *catalog.Layout) bool {
	own := p.Nodes()
	freeing := slices.ContainsFunc(o.Fleet.Cached(), func(n ops.Node) bool {
		nearlyFull := n.WritableBytes() < min(n.TotalBytes/10, 1<<30)
		return n.Up && n.Service == ops.ServiceBlocks && n.Disk != nil && nearlyFull && n.ReleasedEpoch < l.Blocks.Epoch && slices.Contains(own, n.ID)
	})
	if freeing {
		o.Fleet.Refresh(ctx, fleet.Recent) // for the next call: an idle server lists its nodes rarely
	}
	return freeing
}

// unblock keeps a running layout change from waiting for lost nodes. A change that would copy data to
// one of them is aborted.
func (o *Ops) unblock(ctx context.Context, l *catalog.Layout, lost []object.NodeID) error {
	var awaited []object.NodeID
	for _, service := range catalog.StorageServices {
		ring := l.Ring(service)
		for _, n := range lost {
			if Holds(ring.Next, ring.Nodes, n) {
				_, err := o.Abort(ctx, l.Version)
				return err
			} else if slices.Contains(ring.Nodes, n) && !slices.Contains(l.Change.Skip, n) {
				awaited = append(awaited, n)
			}
		}
	}

	if len(awaited) == 0 {
		return nil
	}
	return fault.Wrap(fault.Conflict, o.SkipLost(ctx, awaited), "skipping a lost disk")
}

// Dispensable reports whether other nodes that are up have every write that the given nodes have
// acknowledged: in each of their replica sets, the rest is too small to form a quorum. The offline
// nodes count as down, even if their processes still answer.
func (o *Ops) Dispensable(ctx context.Context, offline []object.NodeID, nodes ...object.NodeID) bool {
	l := o.View().Layout
	if l == nil {
		return true
	}

	alive, err := o.Fleet.Confirm(ctx, nodeapi.Quiet)
	if err != nil {
		o.Log.WarnContext(ctx, "cannot check which nodes are up, so no disk counts as dispensable", "error", err)
		return false
	}

	absent := slices.Concat(offline, nodes)
	for _, service := range catalog.StorageServices {
		ring := l.Ring(service)
		for p := range layout.Partition(len(ring.Assign)) {
			margin := ring.PartitionMargin(p, layout.Liveness(alive.Up).Except(absent...))
			if slices.ContainsFunc(nodes, ring.Sets(p)[0].Has) && !margin.HasAllWrites() {
				return false
			}
		}
	}
	return true
}
