package problems

import (
	"slices"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/wire/outage"
)

// partitioned reports whether a node is in an unreachable zone and has not answered since the
// outage began. Only metadata nodes are probed, so a zone also counts as unreachable if just its
// metadata node is down.
func partitioned(out *outage.Outage, n ops.Node) bool {
	return out != nil && slices.ContainsFunc(out.Zones, func(z outage.Zone) bool {
		// LastSeen is the time at which a node listing ended, up to nodeapi.Window after the node
		// answered.
		return z.Name == n.Zone && !n.LastSeen.After(z.Since.Add(nodeapi.Window))
	})
}
