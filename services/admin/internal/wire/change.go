package wire

import (
	"hangar.example/hangar.git/services/admin/internal/ops/layouts"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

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
