package wire

import (
	"cmp"
	"maps"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/ops/layouts"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

func parametersJSON(n int) *adminv2.LayoutParameters {
	return &adminv2.LayoutParameters{ZoneRedundancy: new(adminv2.ZoneRedundancy(n))}
}

// DescribeLayout writes a layout and what is staged; both may be nil.
func DescribeLayout(l *catalog.Layout, staged *catalog.StagedLayout) adminv2.ClusterLayout {
	l = cmp.Or(l, &catalog.Layout{})
	out := adminv2.ClusterLayout{
		Version: l.Version, Roles: []adminv2.LayoutRole{}, Parameters: parametersJSON(l.ZoneRedundancy), StagedRoleChanges: []adminv2.StagedRole{},
	}
	meta, metaSize := layouts.PartitionUse(&l.Meta, l.Roles)
	blocks, blocksSize := layouts.PartitionUse(&l.Blocks, l.Roles)
	out.PartitionSize, out.Parameters.Partitions = blocksSize, len(l.Blocks.Assign)
	if l.Meta.Copies() > l.Blocks.Copies() {
		out.Parameters.MetadataCopies = l.Meta.Copies()
	}
	for _, r := range l.Roles {
		role := adminv2.LayoutRole{AssignedRole: DescribeRole(r)}
		if r.Service == ops.ServiceMeta {
			role.StoredPartitions, role.UsableCapacity = meta[r.Node], int64(meta[r.Node])*metaSize
		} else {
			role.StoredPartitions, role.UsableCapacity = blocks[r.Node], int64(blocks[r.Node])*blocksSize
		}
		out.Roles = append(out.Roles, role)
	}
	for _, b := range l.Bystanders {
		out.Roles = append(out.Roles, adminv2.LayoutRole{AssignedRole: describeBystander(b)})
	}
	if staged == nil {
		return out
	}
	for _, c := range staged.Changes {
		change := adminv2.StagedRole{ID: c.Node.Long(), Remove: c.Role == nil}
		if r := c.Role; r != nil {
			change.Service, change.Zone, change.Tags, change.Capacity = r.Service, &r.Zone, NonNil(r.Tags), new(&r.CapacityBytes)
			change.Witness = r.Witness
		}
		out.StagedRoleChanges = append(out.StagedRoleChanges, change)
	}
	for _, b := range staged.Bystanders {
		change := adminv2.StagedRole{ID: b.ID, Remove: b.Removed}
		if !b.Removed {
			change.Zone, change.Tags, change.Capacity = &b.Zone, NonNil(b.Tags), new(NilIfZero(b.CapacityBytes))
		}
		out.StagedRoleChanges = append(out.StagedRoleChanges, change)
	}
	slices.SortFunc(out.StagedRoleChanges, func(a, b adminv2.StagedRole) int { return cmp.Compare(a.ID, b.ID) })
	if staged.ZoneRedundancy != nil || staged.PartitionBits != 0 || staged.Copies != 0 || staged.MetaCopies != 0 {
		out.StagedParameters = parametersJSON(*cmp.Or(staged.ZoneRedundancy, &l.ZoneRedundancy))
		out.StagedParameters.Copies, out.StagedParameters.MetadataCopies = staged.Copies, staged.MetaCopies
	}
	if staged.PartitionBits != 0 {
		out.StagedParameters.Partitions = 1 << staged.PartitionBits
	}
	return out
}

// SortRoles puts roles in order: those of nodes that keep data first, by service and id.
func SortRoles(roles []adminv2.LayoutRole) {
	without := func(r adminv2.LayoutRole) int {
		if r.Capacity == nil {
			return 1
		}
		return 0
	}
	slices.SortFunc(roles, func(a, b adminv2.LayoutRole) int {
		return cmp.Or(without(a)-without(b), cmp.Compare(a.Service, b.Service), cmp.Compare(a.ID, b.ID))
	})
}

// DescribeLimits lists the bandwidth limits, sorted by zone.
func DescribeLimits(l *catalog.Lines) []adminv2.ZoneLimit {
	all := []adminv2.ZoneLimit{}
	if l != nil {
		for _, zone := range slices.Sorted(maps.Keys(l.Zones)) {
			all = append(all, adminv2.ZoneLimit{Zone: zone, Line: l.Zones[zone]})
		}
	}
	return all
}

// DescribeMoves writes moves.
func DescribeMoves(moves []layouts.Move) []adminv2.MoveJSON {
	out := make([]adminv2.MoveJSON, 0, len(moves))
	for _, m := range moves {
		out = append(out, adminv2.MoveJSON{Service: m.Service, From: adminv2.Node(m.From), To: adminv2.Node(m.To), Partitions: m.Partitions, BytesAtMost: m.Bytes})
	}
	return out
}

// DescribeSpace writes what a change does to the services.
func DescribeSpace(spaces []layouts.Space) []adminv2.ServiceSpace {
	out := make([]adminv2.ServiceSpace, 0, len(spaces))
	for _, s := range spaces {
		out = append(out, s.ServiceSpace)
	}
	return out
}

// DescribeOutlook writes an outlook.
func DescribeOutlook(o *layouts.Outlook) *adminv2.Outlook {
	return &adminv2.Outlook{
		Before: o.Before, After: o.After, StoredBytesBefore: o.StoredBefore, StoredBytesAfter: o.StoredAfter,
		CopiedBytes: o.Copied, Seconds: int64(o.Takes.Seconds()), Mbit: float64(o.Bandwidth) * 8 / 1e6,
	}
}
