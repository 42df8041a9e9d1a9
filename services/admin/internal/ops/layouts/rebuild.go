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

// Rebuild is a layout change that removes the nodes that are down, and gives their roles to unused nodes.
// It is the only way to give up data, so every loss of writes is recorded with it.
type Rebuild struct {
	adminv2.Recovery
	Current *catalog.Layout
	// Lost are the nodes that are down, and Awaited the part of them that the layout still counts on.
	Lost, Awaited []object.NodeID
	// Added are the roles of the nodes that get one.
	Added []catalog.Role
	// Staged is set if the operator has staged changes, which are applied too.
	Staged bool
	// Loss is nil if the other nodes have all acknowledged rows.
	Loss *catalog.Loss
	// Err says why the change is impossible.
	Err error

	next                   *catalog.Layout
	expect, stagedRevision catalog.Revision
}

// PlanRebuild computes a Rebuild, and changes nothing. The managed nodes get no role here, because
// their server assigns it.
func (o *Ops) PlanRebuild(ctx context.Context, alive fleet.Confirmed, managed []object.NodeID) (r Rebuild, err error) {
	r.Current, r.expect, err = o.Store.Layout(ctx)
	l := r.Current
	if err != nil || l == nil {
		return r, cmp.Or(err, fault.New(fault.Conflict, "there is no layout yet"))
	}
	staged, revision, err := o.Store.Staged(ctx)
	if err != nil {
		return r, err
	}
	r.stagedRevision = revision
	r.Staged = staged != nil && (len(staged.Changes)+len(staged.Bystanders)+staged.Copies+staged.MetaCopies > 0 || staged.PartitionBits > 0 || staged.ZoneRedundancy != nil)

	r.Recovery, r.Lost = assess(l, alive)
	r.Awaited = slices.DeleteFunc(slices.Clone(r.Lost), func(n object.NodeID) bool {
		return !r.Needed && l.Change != nil && !ops.HasRole(l.Roles, n) && (slices.Contains(l.Change.Skip, n) || slices.Contains(l.Meta.Nodes, n))
	})

	unused := slices.DeleteFunc(alive.Nodes(), func(n nodeapi.Node) bool {
		restarting := n.Service == ops.ServiceMeta && slices.Contains(l.GivenUp, n.ID)
		return restarting || n.Failing != "" || ops.HasRole(l.Roles, n.ID) || inRings(l, n.ID) || slices.Contains(managed, n.ID)
	})
	vacant := vacancies(l, r.Lost)
	changes := *cmp.Or(staged, new(catalog.StagedLayout))
	r.Added = fillVacancies(&vacant, &changes, unused)

	o.completePlan(ctx, &r, &changes, alive)
	if r.Err != nil {
		return r, nil //nolint:nilerr // the plan describes its obstacle
	}

	r.next.Vacancies = nil
	if len(vacant.Roles) > 0 {
		r.next.Vacancies = &vacant
	}
	return r, nil
}

// completePlan computes the layout that gives up r.Lost and applies the changes, with its record of the loss.
func (o *Ops) completePlan(ctx context.Context, r *Rebuild, changes *catalog.StagedLayout, alive fleet.Confirmed) {
	r.Loss, r.Behind = o.lossOf(r.Current, r.Lost, alive)
	if r.Loss != nil {
		o.raiseAges(ctx, r.Loss)
	}
	r.next, r.Err = o.rebuildLayout(ctx, r.Current, changes, r.Lost, alive)
	if r.Err != nil {
		return
	}

	r.next.Loss = cmp.Or(r.Loss, r.Current.Loss)
	r.Metadata.Copies = r.next.Meta.Copies()
	r.Blocks.Copies = r.next.Blocks.Copies()
}

// StartRebuild stores the new layout and the record of the loss in one write, and returns the layout's
// version. It first ends the reads from single replicas, because writes resume. Errors: r.Err; Conflict
// if the layout has changed since the plan.
func (o *Ops) StartRebuild(ctx context.Context, r Rebuild) (version uint64, err error) {
	if r.Err != nil {
		return 0, r.Err
	}
	if o.View().Cluster.Consistency == catalog.Degraded {
		if _, err := o.Store.SetConsistency(ctx, catalog.Consistent); err != nil {
			return 0, err
		}
	}

	revision, err := o.Store.ApplyLayout(ctx, *r.next, r.expect, r.stagedRevision)
	if err != nil {
		return 0, err
	}
	o.Log.WarnContext(ctx, "lost nodes were given up, and the store is rebuilt from the surviving replicas", "version", r.next.Version)
	o.RecordHistory(ctx, r.next)
	return r.next.Version, o.Mirror.WaitRevision(ctx, revision)
}

// vacancies adds the roles of lost nodes to the vacancies of a layout.
func vacancies(l *catalog.Layout, lost []object.NodeID) catalog.Vacancies {
	v := *cmp.Or(l.Vacancies, new(catalog.Vacancies))
	v.Copies = max(v.Copies, l.Blocks.Copies())
	v.MetaCopies = max(v.MetaCopies, l.Meta.Copies())
	v.Roles = slices.Clone(v.Roles)
	for _, r := range l.Roles {
		if slices.Contains(lost, r.Node) {
			v.Roles = append(v.Roles, r)
		}
	}
	return v
}

// fillVacancies stages a vacant role for each unused node that fits one, and returns the new roles. A
// role goes to its former node or that node's successor, else to a node with a staged role, else to
// a node in its zone.
func fillVacancies(v *catalog.Vacancies, s *catalog.StagedLayout, unused []nodeapi.Node) (added []catalog.Role) {
	if s.Copies == 0 && s.MetaCopies == 0 {
		s.Copies, s.MetaCopies = v.Copies, v.MetaCopies
	}
	s.Changes = slices.Clone(s.Changes)
	staged := map[object.NodeID]*catalog.Role{}
	for _, c := range s.Changes {
		staged[c.Node] = c.Role
	}
	slices.SortFunc(unused, func(a, b nodeapi.Node) int { return slices.Compare(a.ID[:], b.ID[:]) })

	for _, fits := range []func(nodeapi.Node, catalog.Role) bool{
		func(n nodeapi.Node, r catalog.Role) bool {
			return n.ID == r.Node || slices.Contains(n.Replaces, r.Node)
		},
		func(n nodeapi.Node, _ catalog.Role) bool { return staged[n.ID] != nil },
		func(n nodeapi.Node, r catalog.Role) bool { return n.Zone == r.Zone },
	} {
		for _, n := range unused {
			i := slices.IndexFunc(v.Roles, func(r catalog.Role) bool { return r.Service == n.Service && fits(n, r) })
			if i < 0 || ops.HasRole(added, n.ID) {
				continue
			}

			role := *cmp.Or(staged[n.ID], &v.Roles[i])
			role.Node = n.ID
			role.Disk = n.DiskPath
			added = append(added, role)
			s.Changes = append(s.Changes, catalog.RoleChange{Node: n.ID, Role: &role})
			v.Roles = slices.Delete(v.Roles, i, i+1)
		}
	}
	return added
}
