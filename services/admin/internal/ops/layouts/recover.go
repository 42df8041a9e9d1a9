package layouts

import (
	"cmp"
	"context"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// assess describes the effect of losing the nodes of a layout that are not up.
func assess(l *catalog.Layout, alive fleet.Confirmed) (r adminv2.Recovery, lost []object.NodeID) {
	roles := l.Roles
	if l.Change != nil {
		roles = slices.Concat(roles, l.Change.RolesBefore)
	}

	r.Down = []adminv2.DownNode{}
	for _, role := range roles {
		used := ops.HasRole(l.Roles, role.Node) || slices.Contains(l.Ring(role.Service).Nodes, role.Node)
		if used && !alive.Up(role.Node) && !slices.Contains(lost, role.Node) {
			lost = append(lost, role.Node)
			r.Down = append(r.Down, adminv2.DownNode{ID: adminv2.Node(role.Node), Service: role.Service, Zone: role.Zone, Disk: role.Disk})
		}
	}

	var rows, blocks bool
	r.Metadata, rows = survival(&l.Meta, lost)
	r.Blocks, blocks = survival(&l.Blocks, lost)
	r.Needed = !rows || !blocks
	return r, lost
}

// rebuildLayout returns the layout that rebuilds l without the lost nodes. It replaces a running change
// in the same step, because an abort would make the new replicas drop the rows that they have received.
func (o *Ops) rebuildLayout(ctx context.Context, l *catalog.Layout, staged *catalog.StagedLayout, lost []object.NodeID, alive fleet.Confirmed) (*catalog.Layout, error) {
	base := *l
	if l.Change != nil {
		if err := base.Abort(l.Version); err != nil {
			return nil, err
		}
		base.Version = l.Version
	}

	to, err := o.placeSurvivors(l, &base, staged, lost, alive)
	if err != nil {
		return nil, err
	}
	var p LayoutPlan
	if p.Layout, err = base.Begin(to, o.Now()); err != nil {
		return nil, err
	}
	u := o.measure(ctx)
	u.tight = true
	u.lost = lost
	if err := u.checkFit(&base, &p.Layout); err != nil {
		return nil, err
	}

	next := &p.Layout
	// forceQuorums skips an epoch, which leaves the outcome of writes in flight unknown.
	if _, quorum := survival(&l.Meta, lost); next.Meta.Joint() && !quorum {
		next.MetaLowsEpoch = forceQuorums(&next.Meta, &l.Meta, lost)
	}
	if next.Blocks.Joint() {
		forceQuorums(&next.Blocks, &l.Blocks, lost)
	}
	if next.Change != nil {
		next.Change.Skip = lost
		next.Change.RolesBefore = withSourceRoles(next, base.Roles, slices.Concat(l.Roles, next.Roles))
	}
	next.GivenUp = slices.Concat(survivors(l.GivenUp, lost), lost)
	next.LossSuspected++
	return next, nil
}

// withSourceRoles adds the roles of the nodes that forceQuorums has put into the old assignments, so
// that every replica has a role after an abort.
func withSourceRoles(l *catalog.Layout, roles, candidates []catalog.Role) []catalog.Role {
	roles = slices.Clone(roles)
	for _, r := range candidates {
		if ring := l.Ring(r.Service); !ops.HasRole(roles, r.Node) && Holds(ring.Assign, ring.Nodes, r.Node) {
			roles = append(roles, r)
		}
	}
	return roles
}

// placeSurvivors assigns the partitions to the remaining and staged nodes of l, close to the rings of
// base. It lowers a replication factor that exceeds the number of nodes.
func (o *Ops) placeSurvivors(l, base *catalog.Layout, staged *catalog.StagedLayout, lost []object.NodeID, alive fleet.Confirmed) (to catalog.Placement, err error) {
	if staged, err = o.arrived(l, staged); err != nil {
		return to, err
	}

	to = merge(l, staged)
	to.Bits = o.View().Cluster.PartitionBits
	to.Roles = slices.DeleteFunc(to.Roles, func(r catalog.Role) bool { return slices.Contains(lost, r.Node) })
	nodes := map[string]int{}
	for _, r := range to.Roles {
		if !alive.Up(r.Node) {
			return to, fault.New(fault.Conflict, "%s is down too: bring it back, or give it up as well", cmp.Or(r.Disk, "node "+r.Node.String()))
		}
		if !r.Witness {
			nodes[r.Service]++
		}
	}

	rows := min(o.copies(l, staged, ops.ServiceMeta), nodes[ops.ServiceMeta])
	blocks := min(o.copies(l, staged, ops.ServiceBlocks), nodes[ops.ServiceBlocks])
	if rows == 0 || blocks == 0 {
		return to, fault.New(fault.Invalid, "no node is left for metadata or for blocks: first add a disk or machine")
	}
	if blocks%2 == 1 { // a witness needs an even replication factor
		to.Roles = slices.DeleteFunc(to.Roles, func(r catalog.Role) bool { return r.Witness })
	}

	if to.Meta, err = o.assign(base, &to, ops.ServiceMeta, rows, to.Bits, nil); err != nil {
		return to, err
	}
	to.Blocks, err = o.assign(base, &to, ops.ServiceBlocks, blocks, to.Bits, nil)
	return to, err
}

// awaitsRecovery reports whether the layout still depends on a disk that the operator has given up.
func (p DiskPlan) awaitsRecovery(l *catalog.Layout) bool {
	return slices.ContainsFunc(p.GivenUp, func(n object.NodeID) bool { return inRings(l, n) && !slices.Contains(l.GivenUp, n) })
}

func inRings(l *catalog.Layout, n object.NodeID) bool {
	return slices.Contains(l.Meta.Nodes, n) || slices.Contains(l.Blocks.Nodes, n)
}

// recoverDisks starts the rebuild without a server's given-up disks, together with its other changes.
func (o *Ops) recoverDisks(ctx context.Context, p DiskPlan) error {
	alive, err := o.Fleet.Confirm(ctx, nodeapi.Window)
	if err != nil {
		return err
	}
	l, expect, err := o.Store.Layout(ctx)
	if err != nil || !p.awaitsRecovery(l) {
		return err
	}

	r := Rebuild{Current: l, expect: expect}
	r.Lost = slices.DeleteFunc(slices.Clone(p.Lost), func(n object.NodeID) bool { return !inRings(l, n) })
	o.completePlan(ctx, &r, p.changes(l), alive)
	_, err = o.StartRebuild(ctx, r)
	return err
}

// GivenUp reports whether a recovery has removed a node, which has had no role since.
func (o *Ops) GivenUp(n object.NodeID) bool {
	l := o.View().Layout
	return l != nil && slices.Contains(l.GivenUp, n) && !ops.HasRole(l.Roles, n)
}

// AbortUnlessRecovering is Abort for operators. Aborting a recovery would leave partitions on their
// survivors alone, with no later change to restore their replicas. Errors: Conflict.
func (o *Ops) AbortUnlessRecovering(ctx context.Context, version uint64) (ops.Receipt, error) {
	l, _, err := o.Store.Layout(ctx)
	if err != nil {
		return ops.Receipt{}, err
	}

	beingGivenUp := func(n object.NodeID) bool { return slices.Contains(l.GivenUp, n) && inRings(l, n) }
	if l != nil && l.Change != nil && slices.ContainsFunc(l.Change.Skip, beingGivenUp) {
		return ops.Receipt{}, fault.New(fault.Conflict, "a recovery cannot be aborted. If another node is lost, run: hangar recover")
	}
	return o.Abort(ctx, version)
}
