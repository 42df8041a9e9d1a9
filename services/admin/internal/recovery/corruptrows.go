package recovery

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// The worker variables of a metadata node that has lost rows to corruption. Its repair continues once
// the second has the value of the first.
const (
	unrestorableVariable = "unrestorable-rows"
	giveUpVariable       = "give-up-lost-rows"
	// noRows is the initial value of both.
	noRows = "no"
)

// stuckRepair is a metadata node that has too few replicas left to restore its corrupt rows for certain.
type stuckRepair struct {
	node nodeapi.Node
	// value is for giveUpVariable, and accepted is set if the variable has it already.
	value    string
	accepted bool
}

func reportsCorruption(n nodeapi.Node) bool {
	return slices.Contains(n.WarningSources, ops.ServiceMeta)
}

func (o *Ops) metadataNode(id object.NodeID) nodeapi.Remote {
	return nodeapi.Remote{Caller: o.Caller, Service: ops.ServiceMeta, Node: id}
}

func (o *Ops) variables(ctx context.Context, n nodeapi.Node) (map[string]string, error) {
	variables, err := o.metadataNode(n.ID).Variables(ctx)
	return variables, withNode(err, n)
}

// withNode adds a node's directory and host to an error. It returns nil if err is nil.
func withNode(err error, n nodeapi.Node) error {
	return fault.Wrap(fault.KindOf(err), err, "%s on %s", n.Dir, n.Hostname)
}

// stuckRepairs asks the metadata nodes, if any process reports corruption. Without replicas there is
// nothing to continue with, and a snapshot may be the better way.
func (o *Ops) stuckRepairs(ctx context.Context, s survey) (all []stuckRepair, err error) {
	if len(s.Current.Meta.Nodes) < 2 || s.Current.Change == nil && s.Current.Meta.Copies() < 2 || !slices.ContainsFunc(s.nodes, reportsCorruption) {
		return nil, nil
	}

	for _, n := range s.nodes {
		if n.Service != ops.ServiceMeta {
			continue
		}
		variables, err := o.variables(ctx, n)
		if err != nil {
			return nil, err
		}
		if value := variables[unrestorableVariable]; value != "" && value != noRows {
			all = append(all, stuckRepair{n, value, variables[giveUpVariable] == value})
		}
	}
	return all, nil
}

// awaitAcceptedRepairs makes the plan wait while a metadata node removes the rows that were given up.
func (o *Ops) awaitAcceptedRepairs(ctx context.Context, s survey, p *adminv2.RecoveryPlan) error {
	for _, n := range s.nodes {
		if !n.LacksRows() {
			continue
		}
		variables, err := o.variables(ctx, n)
		if err != nil {
			return err
		}

		// Both are times in UTC, which sort as text.
		accepted, needed := variables[giveUpVariable], variables[unrestorableVariable]
		if accepted != noRows && (needed == noRows || accepted >= needed) {
			p.Step = adminv2.StepWait
			p.Findings = append(p.Findings, fmt.Sprintf("The corrupt metadata in %s on %s is being replaced.", n.Dir, n.Hostname))
		}
	}
	return nil
}

func (s survey) planGiveUpRows(p *adminv2.RecoveryPlan) {
	p.Step = adminv2.StepWait
	for _, r := range s.stuck {
		if !r.accepted {
			p.Actions = append(p.Actions, fmt.Sprintf("Replace the corrupt metadata in %s on %s with that of the remaining replicas.", r.node.Dir, r.node.Hostname))
		}
	}
	if len(p.Actions) == 0 {
		return
	}

	p.Step = adminv2.StepRebuild
	p.GivesUpRows = true
	p.Actions = distinct(p.Actions)
	p.Findings = append(p.Findings, "Some metadata is corrupt or lost on most replicas. The others may have missed its latest writes and deletions.")
	p.ID = fingerprint(p.Actions, s.Lost)
}

// giveUpRows records the loss, and lets the stuck repairs continue. Only the return of all nodes that are
// down can make up for one corrupt replica, and nothing for several.
func (o *Ops) giveUpRows(ctx context.Context, s survey) error {
	next := catalog.Loss{At: o.Now().UTC(), Nodes: map[string]nodeapi.Age{}}
	if earlier := s.Current.Loss; earlier != nil {
		next = *earlier
		next.Renew(o.Now().UTC())
		next.Nodes = maps.Clone(earlier.Nodes)
	}
	for _, id := range s.Lost {
		if slices.Contains(s.Current.Meta.Nodes, id) {
			next.Nodes[id.String()] = max(next.Nodes[id.String()], o.View().Age(id))
		}
	}
	next.Tolerated = min(next.Tolerated, 0)
	if len(next.Nodes) == 0 || len(s.stuck) > 1 {
		next.Tolerated = -1
	}

	if err := o.Layouts.SetLoss(ctx, s.Current.Version, &next); err != nil {
		return err
	}
	for _, r := range s.stuck {
		if err := o.metadataNode(r.node.ID).SetVariable(ctx, giveUpVariable, r.value); err != nil {
			return withNode(err, r.node)
		}
	}
	return nil
}
