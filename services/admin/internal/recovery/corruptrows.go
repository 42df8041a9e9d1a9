package recovery

import (
	"context"
	"fmt"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
)

func reportsCorruption(n nodeapi.Node) bool {
	return slices.Contains(n.WarningSources, ops.ServiceMeta)
}

// isStuck reports whether the repair of a node's corrupt rows waits for consent.
func (s survey) isStuck(n nodeapi.Node) bool {
	return n.LacksRows() && n.CorruptRanges != "" && n.CorruptRanges != s.Current.Loss.RowsGivenUpOn(n.ID)
}

// stuckRepairs returns the nodes whose corrupt rows the plan offers to give up. Without replicas there is
// nothing to continue with, and a snapshot may be the better way.
func (s survey) stuckRepairs() []nodeapi.Node {
	l := s.Current
	replicated := len(l.Meta.Nodes) > 1 && (l.Change != nil || l.Meta.Copies() > 1)
	if !replicated && !s.request.AcceptLoss {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.nodes), func(n nodeapi.Node) bool { return !s.isStuck(n) })
}

// awaitRepairs makes the plan wait while a metadata node removes the rows that were given up. To accept a
// loss, it also waits until each node has either restored its corrupt rows or found that impossible.
func (s survey) awaitRepairs(p *adminv2.RecoveryPlan) {
	for _, n := range s.nodes {
		awaited := s.Current.Loss.RowsGivenUpOn(n.ID) != "" || s.request.AcceptLoss && len(s.Lost) == 0
		if awaited && n.LacksRows() && !s.isStuck(n) {
			p.Step = adminv2.StepWait
			p.Findings = append(p.Findings, fmt.Sprintf("The corrupt metadata in %s on %s is being replaced.", n.Dir, n.Hostname))
		}
	}
}

func (s survey) planGiveUpRows(p *adminv2.RecoveryPlan) {
	var ranges []string
	for _, n := range s.stuckRepairs() {
		ranges = append(ranges, n.ID.String()+n.CorruptRanges)
		p.Actions = append(p.Actions, fmt.Sprintf("Replace the corrupt metadata in %s on %s with that of the remaining replicas.", n.Dir, n.Hostname))
	}

	finding := "Some metadata is corrupt or lost on most replicas. The others may have missed its latest writes and deletions."
	if len(s.Current.Meta.Nodes) == 1 {
		finding = "Some metadata is corrupt, and has no other replica. Its objects vanish, and cannot be listed."
	}
	p.Step = adminv2.StepRebuild
	p.GivesUpRows = true
	p.Actions = distinct(p.Actions)
	p.Findings = append(p.Findings, finding)
	p.ID = fingerprint(distinct(ranges), s.lostMetaNodes())
}

// lostMetaNodes returns the metadata nodes that are down. Consent to give up rows covers only these:
// a lost block node leaves s.Lost by itself when its blocks have been rebuilt.
func (s survey) lostMetaNodes() []object.NodeID {
	return slices.DeleteFunc(slices.Clone(s.Lost), func(id object.NodeID) bool { return !slices.Contains(s.Current.Meta.Nodes, id) })
}

// giveUpRows records the loss, on which the stuck repairs continue. Only the return of all nodes that are
// down can make up for one corrupt replica, and nothing for several.
func (o *Ops) giveUpRows(ctx context.Context, s survey) error {
	next := s.Current.Loss.Extend(o.Now().UTC())
	for _, id := range s.lostMetaNodes() {
		next.Nodes[id.String()] = max(next.Nodes[id.String()], o.View().Age(id))
	}
	for _, n := range s.stuckRepairs() {
		next.GivenUpRows[n.ID.String()] = n.CorruptRanges
	}

	next.Tolerated = min(next.Tolerated, 0)
	if len(next.Nodes) == 0 || len(next.GivenUpRows) > 1 {
		next.Tolerated = -1
	}
	return o.Layouts.SetLoss(ctx, s.Current.Version, next)
}
