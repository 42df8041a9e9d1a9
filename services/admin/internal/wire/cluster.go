package wire

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// DescribeRole writes a role.
func DescribeRole(r catalog.Role) adminv2.AssignedRole {
	return adminv2.AssignedRole{ID: r.Node.Long(), Service: r.Service, Zone: r.Zone, Tags: NonNil(r.Tags), Capacity: &r.CapacityBytes, Witness: r.Witness, Disk: r.Disk}
}

func describeBystander(b catalog.Bystander) adminv2.AssignedRole {
	return adminv2.AssignedRole{ID: b.ID, Zone: b.Zone, Tags: NonNil(b.Tags)}
}

// DescribeNode writes a node as it is at now, without its role in the layout. What keeps
// no data needs none there: it shows as a role without capacity, as Garage's gateways do.
func DescribeNode(n ops.Node, now time.Time) adminv2.NodeStatus {
	s := adminv2.NodeStatus{ID: n.ID.Long(), Service: n.Service, Zone: n.Zone, IsUp: n.Up, K2VAddr: n.K2VAddr, PID: n.PID, Dir: n.Dir, Failing: n.Failing}
	if n.Up && (n.Service == ops.ServiceGateway || n.Service == ops.ServiceAdmin) {
		s.Role = &adminv2.AssignedRole{ID: n.ID.Long(), Service: n.Service, Zone: n.Zone, Tags: []string{}}
	}
	s.Addr, s.Hostname = NilIfZero(n.Addr), NilIfZero(n.Hostname)
	if n.Version != "" {
		s.Version, s.GarageVersion = n.Version, new(GarageVersion(n.Version))
	}
	if !n.LastSeen.IsZero() && !n.Up {
		s.LastSeenSecsAgo = new(int64(max(now.Sub(n.LastSeen), 0) / time.Second))
	}
	for _, w := range n.Ways {
		s.Ways = append(s.Ways, adminv2.Way{To: adminv2.Node(w.To), Direct: w.Why == "", Why: w.Why})
	}
	if n.TotalBytes > 0 || s.Role != nil { // who keeps no data stands somewhere, too
		space := &adminv2.FreeSpace{Available: n.AvailableBytes, Total: n.TotalBytes, FileSystem: n.FileSystem}
		s.DataPartition, s.MetadataPartition = space, space // which every node keeps both of
	}
	return s
}

// AddBystanders adds the nodes that only have a role, and gives others theirs.
func AddBystanders(s *adminv2.ClusterStatus, l *catalog.Layout) {
	for _, b := range l.Bystanders {
		role := describeBystander(b)
		i := slices.IndexFunc(s.Nodes, func(n adminv2.NodeStatus) bool { return n.ID == b.ID })
		switch {
		case i < 0:
			s.Nodes = append(s.Nodes, adminv2.NodeStatus{ID: b.ID, Role: &role})
		case s.Nodes[i].Role == nil || s.Nodes[i].Role.Capacity == nil:
			role.Service, s.Nodes[i].Role = s.Nodes[i].Service, &role
		}
	}
}

// apiVersion is that of Garage whose Admin API this is.
const apiVersion = "2.5.0"

// GarageVersion writes a version of Hangar as programs read it that want a certain one of
// Garage: as what its own version is built of.
func GarageVersion(own string) string {
	plain := strings.Map(func(r rune) rune {
		if r == '.' || r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' {
			return r
		}
		return '-'
	}, own)
	return apiVersion + "+hangar." + cmp.Or(strings.Trim(plain, "."), "unknown")
}
