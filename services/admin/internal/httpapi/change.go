package httpapi

import (
	"hangar.example/hangar.git/services/admin/internal/wire"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func describeChange(c call) *adminv2.ChangeJSON {
	s := c.s.ops.Layouts.ChangeStatus(c.ctx)
	if s == nil {
		return nil
	}
	out := &adminv2.ChangeJSON{Version: s.Version, StartedAt: s.Began, Services: wire.NonNil(s.Services), Skipped: []adminv2.NodeID{}}
	if l := c.s.ops.View().Layout; l != nil && l.Change != nil {
		out.Skipped = adminv2.Nodes(l.Change.Skip)
	}
	order := map[adminv2.Phase]int{adminv2.Fencing: 1, adminv2.Marking: 2, adminv2.Copying: 3, adminv2.Ending: 4}
	for _, service := range s.Services {
		if out.Phase == "" || order[service.Phase] < order[out.Phase] {
			out.Phase = service.Phase
		}
	}
	return out
}

func getClusterLayoutHistory(c call) (adminv2.LayoutHistory, error) {
	v, out := c.s.ops.View(), adminv2.LayoutHistory{Versions: []adminv2.PastVersion{}}
	if v.Layout != nil {
		out.CurrentVersion, out.MinAck = v.Layout.Version, v.Layout.Version
		if v.Layout.Joint() {
			out.MinAck--
		}
	}
	for _, l := range v.PastLayouts(c.s.ops.Now()) {
		p := adminv2.PastVersion{Version: l.Version, Status: "Historical", StorageNodes: len(l.Roles), AppliedAt: l.At, Outcome: l.Status, Roles: []adminv2.AssignedRole{}}
		switch l.Version {
		case out.CurrentVersion:
			p.Status, p.GatewayNodes = "Current", len(c.s.describeLayout(v.Layout, nil).Roles)-len(l.Roles)
		case out.MinAck:
			p.Status = "Draining"
		}
		for _, r := range l.Roles {
			p.Roles = append(p.Roles, wire.DescribeRole(r))
		}
		out.Versions = append(out.Versions, p)
	}
	if change := describeChange(c); change != nil {
		trackers := c.s.trackers(change)
		out.UpdateTrackers = &trackers
	}
	return out, nil
}

// trackers say how far a change has come as Garage says it of each node.
func (s *Server) trackers(change *adminv2.ChangeJSON) map[string]adminv2.UpdateTracker {
	before := change.Version - 1
	t := adminv2.UpdateTracker{Ack: change.Version, Sync: before, SyncAck: before}
	switch change.Phase {
	case adminv2.Fencing:
		t.Ack = before
	case adminv2.Ending:
		t.Sync = change.Version
	}
	all := make(map[string]adminv2.UpdateTracker)
	for _, r := range s.describeLayout(s.ops.View().Layout, nil).Roles {
		all[r.ID] = t
	}
	return all
}

var errNoChangeVersion = invalid("specify the version of the running change")

func clusterLayoutSkipDeadNodes(c call, in adminv2.SkipOrder) (none adminv2.SkippedNodes, _ error) {
	if in.Version == nil {
		return none, errNoChangeVersion
	}
	if l := c.s.ops.View().Layout; l == nil || l.Change == nil {
		return none, invalid("no layout change is under way")
	}
	skipped, receipt, err := c.s.ops.Layouts.SkipDead(c.ctx, *in.Version)
	return skipped, c.applied(receipt, err)
}

func recoverClusterLayout(c call, in adminv2.RecoveryOrder) (adminv2.Recovery, error) {
	return c.s.ops.Recovery.GiveUpNodes(c.ctx, in.GiveUp)
}

func abortClusterLayoutChange(c call, in adminv2.AtVersion) (none adminv2.ClusterLayout, _ error) {
	if in.Version == nil {
		return none, errNoChangeVersion
	}
	if err := c.applied(c.s.ops.Layouts.AbortUnlessRecovering(c.ctx, *in.Version)); err != nil {
		return none, err
	}
	return getClusterLayout(c)
}
