package recovery

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/admin/internal/ops/layouts"
	"hangar.example/hangar.git/services/internal/salvage"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// survey is the state of the cluster from which one step is planned.
type survey struct {
	layouts.Rebuild
	disks    DiskSurvey
	nodes    []nodeapi.Node
	machines []adminv2.Machine
	request  adminv2.RecoveryRequest
}

// Plan surveys the cluster, and returns the next step. It changes nothing.
func (o *Ops) Plan(ctx context.Context, q adminv2.RecoveryRequest) (adminv2.RecoveryPlan, error) {
	p, _, err := o.plan(ctx, q)
	return p, err
}

// StartRebuild starts the step that q.ID names. Errors: Conflict if a new survey leads to another plan.
func (o *Ops) StartRebuild(ctx context.Context, q adminv2.RecoveryRequest) (adminv2.RecoveryPlan, error) {
	return patience.RetryValue(ctx, layoutWrite, func() (adminv2.RecoveryPlan, error) { return o.startRebuild(ctx, q) })
}

// layoutWrite repeats a compare-and-set of the layout, which the check for lost objects also writes.
var layoutWrite = patience.Retry{Attempts: 3, If: func(err error) bool { return fault.Is(err, fault.Conflict) }}

func (o *Ops) startRebuild(ctx context.Context, q adminv2.RecoveryRequest) (adminv2.RecoveryPlan, error) {
	p, s, err := o.plan(ctx, q)
	switch {
	case err != nil:
		return p, err
	case p.Step != adminv2.StepRebuild && p.Step != adminv2.StepFreeSpace, p.ID != q.ID:
		return p, fault.New(fault.Conflict, "the plan is outdated, for example because a disk or machine has come or gone, and nothing was changed: run hangar recover again")
	case p.Step == adminv2.StepFreeSpace:
		return p, o.freeSpace(ctx, s)
	case p.GivesUpRows:
		return p, o.giveUpRows(ctx, s)
	case s.onlyOwnDisks(): // the server updates its list of disks, and then starts the rebuild
		return p, o.Disks.Recover(ctx, s.disks)
	}
	_, err = o.Layouts.StartRebuild(ctx, s.Rebuild)
	return p, err
}

// GiveUpNodes describes the loss of the nodes that are down. If giveUp names exactly these nodes, it starts
// the rebuild. Errors: Conflict if all partitions have a quorum or other nodes are down; Invalid if the
// data does not fit.
func (o *Ops) GiveUpNodes(ctx context.Context, giveUp []adminv2.NodeID) (adminv2.Recovery, error) {
	s, err := o.surveyStorage(ctx, adminv2.RecoveryRequest{})
	if err != nil {
		return adminv2.Recovery{}, err
	}
	out := s.Recovery
	if s.Err != nil {
		out.Obstacle = s.Err.Error()
	}

	switch {
	case len(giveUp) == 0:
		return out, nil
	case !out.Needed:
		return out, fault.New(fault.Conflict, "nothing to recover: every partition has a quorum")
	case !slices.Equal(slices.Sorted(slices.Values(giveUp)), slices.Sorted(slices.Values(adminv2.Nodes(s.Lost)))):
		return out, fault.New(fault.Conflict, "the nodes that are down differ from the named ones, and nothing was changed: assess the loss again")
	}
	out.Version, err = o.Layouts.StartRebuild(ctx, s.Rebuild)
	return out, err
}

// surveyStorage examines the nodes and disks, and plans a rebuild without the ones that are down.
func (o *Ops) surveyStorage(ctx context.Context, q adminv2.RecoveryRequest) (s survey, err error) {
	alive, err := o.Fleet.Confirm(ctx, nodeapi.Window)
	if err != nil {
		return s, err
	}
	s.request = q
	s.nodes = alive.Nodes()

	if o.Disks != nil {
		s.disks, err = o.Disks.Survey(q.Disks)
	} else if len(q.Disks) > 0 {
		err = fault.New(fault.Invalid, "this server has no --disks. To read an old data directory, link it as before-NAME into the directory of a running server or node")
	}
	if err != nil {
		return s, err
	}
	s.Rebuild, err = o.Layouts.PlanRebuild(ctx, alive, s.disks.Nodes)
	return s, err
}

func (o *Ops) plan(ctx context.Context, q adminv2.RecoveryRequest) (p adminv2.RecoveryPlan, s survey, err error) {
	var machines []adminv2.Machine
	if o.Machines.Joined() {
		overview, err := o.Machines.Overview(ctx)
		if err != nil {
			return p, s, err
		}
		if !overview.HasControl() {
			return adminv2.RecoveryPlan{Step: adminv2.StepControl, Findings: []string{overview.Summary}, MayLackWrites: overview.MayLackWrites}, s, nil
		}
		if overview.Pending != "" { // the move ends with a change of NATS servers, which would interrupt a step
			return adminv2.RecoveryPlan{Step: adminv2.StepWait, Findings: []string{overview.Pending}, MayLackWrites: overview.MayLackWrites}, s, nil
		}
		machines = overview.Machines
	}
	if s, err = o.surveyStorage(ctx, q); err != nil {
		return p, s, err
	}
	s.machines = machines

	p = s.nextStep()
	if s.wantsSpace() { // first, because a rebuild may wait for that space
		p = o.planFreeSpace(s)
	} else if p.Step == "" {
		s.awaitRepairs(&p)
	}
	p.LacksQuorum = s.Needed
	p.MayLackWrites = s.mayLackWrites()
	p.Unresolved = slices.Concat(p.Unresolved, s.nodeProblems(), s.offlineHosts(), o.lossWarnings(s.Current.Loss), unmergedDownWarnings(s.Current, s.nodes))
	if p.Step == "" && !s.Needed && s.Current.Change == nil {
		p.Findings = append(p.Findings, s.missingReplicas()...)
		err = o.planMerge(ctx, s, &p)
	}
	return p, s, err
}

func (o *Ops) planMerge(ctx context.Context, s survey, p *adminv2.RecoveryPlan) error {
	sources, err := o.Loss.Sources(ctx)
	var unmerged []string
	for _, source := range sources {
		switch source.State {
		case salvage.Unmerged:
			unmerged = append(unmerged, source.String())
			p.Findings = append(p.Findings, fmt.Sprintf("%s has former data.", source))
		case salvage.Merged, salvage.Outdated:
			p.Findings = append(p.Findings, fmt.Sprintf("%s is %s. Delete it once the store is whole.", source, source.State))
		}
	}
	if len(unmerged) > 0 {
		p.Findings = append(p.Findings, "A merge does not restore audit log entries or pending event notifications.")
	}
	if len(sources) > 0 || s.Current.Loss != nil {
		p.Step = adminv2.StepMerge
	}
	if s.request.AcceptLoss && (len(unmerged) > 0 || s.Current.Loss != nil) {
		p.Actions = []string{"Merge the former data that is attached, and accept the loss of all other missing writes."}
		p.ID = fingerprint(p.Actions, s.Current.Loss, distinct(unmerged))
	}
	return err
}

// mayLackWrites implements adminv2.RecoveryPlan.MayLackWrites.
func (s survey) mayLackWrites() bool {
	corruptSurvivor := len(s.Lost) > 0 && slices.ContainsFunc(s.nodes, reportsCorruption)
	return s.Current.Loss != nil || s.Loss != nil || s.Blocks.Uncertain+s.Blocks.Lost > 0 || corruptSurvivor
}

// onlyOwnDisks reports whether the server's list of disks is all that has to change.
func (s survey) onlyOwnDisks() bool {
	foreign := slices.ContainsFunc(s.Awaited, func(n object.NodeID) bool { return !slices.Contains(s.disks.Nodes, n) })
	return len(s.disks.Nodes) > 0 && !foreign && len(s.Added) == 0
}

// nextStep chooses the least destructive step that changes the layout. It does no I/O.
func (s survey) nextStep() (p adminv2.RecoveryPlan) {
	down, added := s.downNames(), s.addedNames()
	changing := s.Current.Change != nil || s.disks.Changing
	starting := s.disks.Starting || slices.ContainsFunc(s.machines, func(m adminv2.Machine) bool { return m.Up && m.Starting })
	fewerCopies := s.Err != nil || s.Metadata.Copies < s.Current.Meta.Copies() || s.Blocks.Copies < s.Current.Blocks.Copies()
	impossible := s.Err != nil
	if s.onlyOwnDisks() { // the server starts further nodes, which s.Err does not count
		impossible = len(added) == 0 && errors.As(s.Err, new(*layouts.NoSpaceError))
	}

	p.Findings = slices.Clone(s.disks.Notes)
	if s.disks.Obstacle != "" {
		p.Unresolved = []string{s.disks.Obstacle}
	}

	switch {
	case !starting && len(down) == 0 && len(s.stuckRepairs()) > 0:
		s.planGiveUpRows(&p)
	case starting, len(down) == 0 && s.Current.Change != nil:
		p.Step = adminv2.StepWait
	case len(down)+len(added) == 0:
		if changing || len(s.Awaited) > 0 && s.disks.Obstacle == "" { // the server has yet to notice a failure
			p.Step = adminv2.StepWait
		}
	case impossible:
		p.Unresolved = append(p.Unresolved, control.Reason(s.Err)+". Add a disk or machine, or free space, and run hangar recover again")
	case !s.Needed && !changing && len(added) == 0 && fewerCopies && !slices.ContainsFunc(s.nodes, reportsCorruption):
		p.Unresolved = append(p.Unresolved, "the store works without "+strings.Join(down, ", ")+
			", but has no place for the missing replicas. Reconnect or replace the disk or machine, and run hangar recover again")
	default:
		p.Step = adminv2.StepRebuild
		p.Findings = append(p.Findings, s.risks()...)
		p.Actions = s.actions(down, added)
		p.LosesNames = s.Metadata.Lost > 0
		p.ID = fingerprint(p.Actions, s.Lost, s.Metadata, s.Blocks)
	}
	return p
}

func fingerprint(parts ...any) string {
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, parts...)))
}
