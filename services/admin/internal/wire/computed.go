package wire

import (
	"slices"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/ops/layouts"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/layout"
)

const (
	// smallPartition is the partition size in bytes below which rounding wastes much of a node's
	// capacity.
	smallPartition = 100
	// goodUse is the percentage of the total capacity that must be usable to avoid a warning.
	goodUse = 80
)

// DescribeComputation returns the statistics of the block assignment in a layout plan.
func DescribeComputation(p *layouts.LayoutPlan) *adminv2.LayoutStatistics {
	i := slices.IndexFunc(p.Space, func(s layouts.Space) bool { return s.Service == ops.ServiceBlocks })
	if i < 0 {
		return nil
	}

	space := p.Space[i]
	ring := &p.Layout.Blocks
	copies := ring.Copies()
	_, size := layouts.PartitionUse(ring, p.Layout.Roles)
	out := &adminv2.LayoutStatistics{
		ReplicationFactor: copies, EffectiveZoneRedundancy: space.LeastZones, PartitionSize: size, LowPartitionSize: size < smallPartition,
		TotalMovedPartitions: new(0), Zones: []adminv2.ZoneStatistic{},
	}
	if space.UsableBefore > 0 {
		out.PreviousPartitionSize = new(space.UsableBefore * int64(space.Parts) / int64(space.Partitions))
	}

	tags := map[adminv2.NodeID][]string{}
	for _, r := range p.Layout.Roles {
		tags[adminv2.Node(r.Node)] = r.Tags
	}

	for _, n := range space.Nodes { // sorted by zone
		if _, stays := tags[n.ID]; !stays {
			continue
		}
		if last := len(out.Zones) - 1; last < 0 || out.Zones[last].Name != n.Zone {
			out.Zones = append(out.Zones, adminv2.ZoneStatistic{Name: n.Zone, Nodes: []adminv2.NodeComputedShare{}})
		}

		z := &out.Zones[len(out.Zones)-1]
		share := adminv2.NodeComputedShare{ID: n.ID, Tags: NonNil(tags[n.ID]), StoredPartitions: n.After, NewPartitions: max(0, n.After-n.Before), TotalCapacity: n.Capacity, UsableCapacity: n.UsableAfter}
		z.Nodes = append(z.Nodes, share)
		z.TotalReplicatedPartitions += share.StoredPartitions
		z.TotalCapacity += share.TotalCapacity
		z.UsableCapacity += share.UsableCapacity
		*out.TotalMovedPartitions += share.NewPartitions
		out.TotalCapacity += share.TotalCapacity
		out.UsableCapacity += share.UsableCapacity
	}

	countUnique(out.Zones, ring, p.Layout.Roles)
	out.EffectiveCapacity = out.UsableCapacity / int64(max(copies, 1))
	out.LowUsableCapacity = out.UsableCapacity < out.TotalCapacity/100*goodUse
	return out
}

// countUnique sets, for each zone, the number of partitions that have at least one replica in it.
func countUnique(zones []adminv2.ZoneStatistic, ring *layout.Ring, roles []catalog.Role) {
	zoneOf := ops.Zones(roles)
	unique := map[string]int{}
	for p := range ring.Assign {
		sets := ring.Sets(layout.Partition(p))
		here := map[string]bool{}
		for _, n := range sets[len(sets)-1] {
			here[zoneOf[n]] = true
		}
		for zone := range here {
			unique[zone]++
		}
	}

	for i := range zones {
		zones[i].UniquePartitions = unique[zones[i].Name]
	}
}
