package layouts

import (
	"context"
	"fmt"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// controlCheckTimeout bounds the requests to NATS, which sends no response during an election.
const controlCheckTimeout = 5 * time.Second

// CheckZone decides from a new survey whether a zone is up, and whether it may stop. The empty zone
// stands for all zones. It reserves nothing, so the caller must stop only one zone at a time.
func (o *Ops) CheckZone(ctx context.Context, zone string) (adminv2.ZoneCheck, error) {
	confirmed, err := o.Fleet.Confirm(ctx, nodeapi.Quiet)
	if err != nil {
		return adminv2.ZoneCheck{}, err
	}

	ctx, cancel := context.WithTimeout(ctx, controlCheckTimeout)
	defer cancel()

	// NATS servers have no zone, so any of them may be the next to stop.
	if err := o.Store.CheckReplicas(ctx); err != nil {
		return failedCheck(err.Error()), nil //nolint:nilerr // the outage is the answer
	}

	l, _, err := o.Store.Layout(ctx)
	if err != nil {
		return adminv2.ZoneCheck{}, err
	}
	return checkZone(l, confirmed.Nodes(), zone), nil
}

func failedCheck(reason string) adminv2.ZoneCheck {
	verdict := adminv2.ZoneVerdict{Reasons: []string{reason}}
	return adminv2.ZoneCheck{Up: verdict, CanStop: verdict}
}

// checkZone judges the storage nodes. A node is in the zone of its role, and in the zone that it reports.
func checkZone(l *catalog.Layout, nodes []nodeapi.Node, zone string) adminv2.ZoneCheck {
	if l == nil {
		if zone == "" {
			return failedCheck("no layout has been applied yet")
		}
		l = &catalog.Layout{}
	}

	var members []object.NodeID
	roleZones := map[object.NodeID]string{}
	for _, r := range l.Roles {
		roleZones[r.Node] = r.Zone
		if zone == "" || r.Zone == zone {
			members = append(members, r.Node)
		}
	}

	running := map[object.NodeID]nodeapi.Node{}
	for _, n := range nodes {
		if !slices.Contains(catalog.StorageServices, n.Service) {
			continue
		}
		running[n.ID] = n
		// A leaving node has no role. If it reports no zone either, it may be in this one.
		if zone == "" || n.Zone == zone || n.Zone == "" && roleZones[n.ID] == "" && l.Joint() {
			members = append(members, n.ID)
		}
	}
	if len(members) == 0 {
		return failedCheck(fmt.Sprintf("no storage node is in a zone named %q", zone))
	}

	var inside, outside []string
	up := map[object.NodeID]bool{}
	for _, service := range catalog.StorageServices {
		for _, id := range l.Ring(service).Nodes {
			obstacle := obstacleOf(l, running, id)
			if obstacle == "" {
				up[id] = true
				continue
			}

			reason := fmt.Sprintf("%s node %.16s in %s %s", service, id, roleZones[id], obstacle)
			switch {
			case roleZones[id] == "":
				reason = fmt.Sprintf("the leaving %s node %.16s %s", service, id, obstacle)
				inside = append(inside, reason)
				outside = append(outside, reason)
			case slices.Contains(members, id):
				inside = append(inside, reason)
			default:
				outside = append(outside, reason)
			}
		}
	}

	check := adminv2.ZoneCheck{Up: adminv2.ZoneVerdict{OK: len(inside) == 0, Reasons: inside}}
	margin := layout.MarginOf(layout.OnlyUp(up).Except(members...), &l.Meta, &l.Blocks)
	switch {
	case margin.HasQuorum() && margin.HasCopy():
		check.CanStop.OK = true
	case len(outside) > 0:
		check.CanStop.Reasons = outside
	default:
		check.CanStop.Reasons = []string{"the layout has too few replicas in other zones"}
	}
	return check
}

// obstacleOf says why a node does not count as up, or returns "". A node that has lost rows needs the other
// replicas to stay up until it has restored them. If there are none, waiting does not help.
func obstacleOf(l *catalog.Layout, running map[object.NodeID]nodeapi.Node, id object.NodeID) string {
	switch n, ok := running[id]; {
	case !ok || n.Failing != "" || n.Refuses != "":
		return "is down or refuses writes"
	case n.LacksRows() && l.Meta.Copies() > 1:
		return "has yet to restore corrupt metadata"
	}
	return ""
}
