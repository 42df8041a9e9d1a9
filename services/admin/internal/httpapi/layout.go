package httpapi

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hangar.example/hangar.git/services/admin/internal/ops/layouts"
	"hangar.example/hangar.git/services/admin/internal/wire"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/plan"
)

func getClusterLayout(c call) (adminv2.ClusterLayout, error) {
	return presentLayout(c), nil
}

// presentLayout shows the layout in force, what is staged, and how far a
// change is.
func presentLayout(c call) adminv2.ClusterLayout {
	v := c.s.ops.View()
	out := c.s.describeLayout(v.Layout, v.Staged)
	out.Parameters.Consistency, out.Parameters.Copies = cmp.Or(v.Cluster.Consistency, catalog.Consistent), v.Copies()
	out.Change = describeChange(c)
	out.Safety = layouts.FinalSafety(v.Layout)
	return out
}

// describeLayout writes a layout with the roles that nodes have without being given one.
func (s *Server) describeLayout(l *catalog.Layout, staged *catalog.StagedLayout) adminv2.ClusterLayout {
	out := wire.DescribeLayout(l, staged)
	for _, n := range s.ops.Fleet.Cached() {
		role := wire.DescribeNode(n, s.ops.Now()).Role
		if role != nil && !slices.ContainsFunc(out.Roles, func(r adminv2.LayoutRole) bool { return r.ID == role.ID }) {
			out.Roles = append(out.Roles, adminv2.LayoutRole{AssignedRole: *role})
		}
	}
	wire.SortRoles(out.Roles)
	return out
}

func updateClusterLayout(c call, in adminv2.LayoutUpdate) (none adminv2.ClusterLayout, _ error) {
	if err := tooMany(len(in.Roles)); err != nil {
		return none, err
	}
	changes := make([]layouts.StagedRole, 0, len(in.Roles))
	for _, r := range in.Roles {
		change, err := parseRole(r)
		if err != nil {
			return none, err
		}
		changes = append(changes, change)
	}
	p := cmp.Or(in.Parameters, &adminv2.LayoutParameters{})
	staged := layouts.Parameters{Partitions: p.Partitions, Copies: p.Copies, MetaCopies: p.MetadataCopies}
	if p.ZoneRedundancy != nil {
		staged.ZoneRedundancy = new(int(*p.ZoneRedundancy))
	}
	if p.Consistency != "" {
		if err := p.Consistency.Validate(); err != nil {
			return none, err
		}
	}
	if len(changes) > 0 || staged != (layouts.Parameters{}) {
		if err := c.applied(c.s.ops.Layouts.Stage(c.ctx, changes, staged)); err != nil {
			return none, err
		}
	}
	if p.Consistency != "" { // last, when nothing is left to be refused: it holds at once
		if err := c.applied(c.s.ops.Layouts.SetConsistency(c.ctx, p.Consistency)); err != nil {
			return none, err
		}
	}
	return getClusterLayout(c)
}

// parseRole knows nodes by any id that is as long as it should be: they may come later.
func parseRole(r adminv2.RoleChange) (none layouts.StagedRole, _ error) {
	id := strings.ToLower(r.ID)
	if node, err := object.ParseNodeID(id); err == nil {
		id = node.Long()
	} else if !wellFormed.MatchString(id) {
		return none, invalid(fmt.Sprintf("%.100q is not a node id: expected 64 hexadecimal digits", r.ID))
	}
	switch {
	case r.Remove != nil && *r.Remove:
		return layouts.StagedRole{ID: id, Remove: true}, nil
	case r.Remove != nil || r.Zone == nil:
		return none, invalid("node " + r.ID + ": specify a zone, or remove: true")
	}
	return layouts.StagedRole{ID: id, Service: r.Service, Zone: *r.Zone, CapacityBytes: r.Capacity, Tags: r.Tags, Witness: r.Witness}, nil
}

func previewClusterLayoutChanges(c call, _ nothing) (adminv2.LayoutPreview, error) {
	mbit, err := strconv.ParseFloat(cmp.Or(c.Query(atMbit.Name), "0"), 64)
	if err != nil || !(mbit >= 0 && mbit < 1e9) {
		return adminv2.LayoutPreview{}, invalid("mbit has to be a number of Mbit/s")
	}
	p, err := c.s.ops.Layouts.Preview(c.ctx, int64(mbit*1e6/8))
	if err != nil {
		if e := classify(err); e.status < 500 || e.code == "NotImplemented" {
			return adminv2.LayoutPreview{Error: e.msg}, nil // that is what a preview is for
		}
		return adminv2.LayoutPreview{}, err
	}
	next := c.s.describeLayout(&p.Layout, nil)
	return adminv2.LayoutPreview{Message: p.Message, NewLayout: &next, Statistics: wire.DescribeComputation(&p), Moves: wire.DescribeMoves(p.Moves), Services: wire.DescribeSpace(p.Space), Outlook: wire.DescribeOutlook(&p.Outlook)}, nil
}

func applyClusterLayout(c call, in adminv2.AtVersion) (none adminv2.AppliedLayout, _ error) {
	if in.Version == nil {
		return none, invalid("specify the new version: the current version plus one")
	}
	p, receipt, err := c.s.ops.Layouts.Apply(c.ctx, *in.Version)
	if err := c.applied(receipt, err); err != nil {
		return none, err
	}
	return adminv2.AppliedLayout{Message: wire.NonNil(p.Message), Layout: presentLayout(c), Statistics: wire.DescribeComputation(&p)}, nil
}

func revertClusterLayout(c call, _ nothing) (none adminv2.ClusterLayout, _ error) {
	if err := c.applied(c.s.ops.Layouts.Revert(c.ctx)); err != nil {
		return none, err
	}
	return getClusterLayout(c)
}

func setZoneLimit(c call, in adminv2.ZoneLimit) (none adminv2.ZoneLimits, _ error) {
	if in.Zone == "" {
		return none, invalid("zone is required")
	}
	if err := c.applied(c.s.ops.Layouts.SetLine(c.ctx, in.Zone, in.Line)); err != nil {
		return none, err
	}
	return adminv2.ZoneLimits{ZoneLimits: wire.DescribeLimits(c.s.ops.View().Lines)}, nil
}

func planCluster(_ call, in adminv2.PlannedCluster) (plan.Summary, error) {
	c := in.Cluster()
	f, err := plan.Make(c)
	if err != nil {
		return plan.Summary{}, err
	}
	return f.Summary(c)
}
