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
	r.Loss, r.Behind = o.lossOf(l, r.Lost, alive)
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

	r.next, r.Err = o.planRecovery(ctx, l, &changes, r.Lost, alive)
	if r.Err == nil {
		r.finish(vacant)
	}
	return r, nil
}

// finish adds the records that a later recovery needs to the planned layout.
func (r *Rebuild) finish(vacant catalog.Vacancies) {
	r.Metadata.Copies = r.next.Meta.Copies()
	r.Blocks.Copies = r.next.Blocks.Copies()

	r.next.Loss = cmp.Or(r.Loss, r.Current.Loss)
	r.next.Vacancies = nil
	if len(vacant.Roles) > 0 {
		r.next.Vacancies = &vacant
	}
}

// StartRebuild publishes the change. Errors: r.Err; Conflict if the layout has changed since the plan.
func (o *Ops) StartRebuild(ctx context.Context, r Rebuild) error {
	if r.Err != nil {
		return r.Err
	}
	return o.startRecovery(ctx, r.next, r.expect, r.stagedRevision)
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
