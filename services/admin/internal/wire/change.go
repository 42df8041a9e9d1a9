package wire

import (
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// DescribeMoves writes moves.
func DescribeMoves(moves []ops.Move) []adminv2.MoveJSON {
	out := make([]adminv2.MoveJSON, 0, len(moves))
	for _, m := range moves {
		out = append(out, adminv2.MoveJSON{Service: m.Service, From: adminv2.Node(m.From), To: adminv2.Node(m.To), Partitions: m.Partitions, BytesAtMost: m.Bytes})
	}
	return out
}

// DescribeSpace writes what a change does to the services.
func DescribeSpace(spaces []ops.Space) []adminv2.ServiceSpace {
	out := make([]adminv2.ServiceSpace, 0, len(spaces))
	for _, s := range spaces {
		j := adminv2.ServiceSpace{Service: s.Service, Partitions: s.Partitions, PartitionsMoved: s.PartitionsMoved, UsableBefore: s.UsableBefore, UsableAfter: s.UsableAfter, ZonesBefore: s.ZonesBefore, ZonesAfter: s.ZonesAfter, LeastZones: s.RedundancyAfter, Nodes: []adminv2.NodeSpace{}}
		for _, n := range s.Nodes {
			j.Nodes = append(j.Nodes, adminv2.NodeSpace{ID: adminv2.Node(n.Node), Zone: n.Zone, Capacity: n.Capacity, Before: n.PartitionsBefore, After: n.PartitionsAfter, UsableAfter: n.UsableAfter})
		}
		out = append(out, j)
	}
	return out
}

// DescribeOutlook writes an outlook.
func DescribeOutlook(o *ops.Outlook) *adminv2.Outlook {
	return &adminv2.Outlook{
		Before: adminv2.Safety(o.Before), After: adminv2.Safety(o.After), StoredBytesBefore: o.StoredBefore, StoredBytesAfter: o.StoredAfter,
		CopiedBytes: o.Copied, Seconds: int64(o.Takes.Seconds()), Mbit: float64(o.Bandwidth) * 8 / 1e6,
	}
}
