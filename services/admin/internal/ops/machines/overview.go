package machines

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// controlHosts is the number of machines that host the control state, once the cluster has enough
// machines.
const controlHosts = 3

// Overview summarizes the state of a cluster of joined machines for its operator.
type Overview struct {
	adminv2.Overview
	hasControl bool
	// MayLackWrites is as in adminv2.RecoveryPlan.
	MayLackWrites bool `json:"-"`
}

// Warnings returns the summary and the advice as warnings. It returns nil while the cluster
// tolerates the failure of any one machine.
func (v *Overview) Warnings() []string {
	if v == nil || v.MayFail {
		return nil
	}
	return append([]string{v.Summary}, v.Advice...)
}

// HasControl reports whether most hosts of the control state are up.
func (v *Overview) HasControl() bool { return v.hasControl }

// Overview assesses which machines may fail, and what the operator should do next.
func (o *Ops) Overview(ctx context.Context) (*Overview, error) {
	all, err := o.List(ctx, "")
	if err != nil {
		return nil, err
	}
	v := o.View()
	return assessment{machines: all, nodes: o.Fleet.Cached(), layout: v.Layout, staged: v.Staged}.overview(), nil
}

// CheckControl refuses a control state change at once while the machines that host the control
// state are offline. The error includes advice for the operator. Errors: Unavailable.
func (o *Ops) CheckControl(ctx context.Context, requested time.Time) error {
	if !o.Joined() || o.Mirror.FreshAt(ctx, requested) == nil {
		return nil
	}
	v, err := o.Overview(ctx)
	if err != nil || v.hasControl { // with a quorum of hosts online, the change waits for the leader election
		return err
	}
	return fault.New(fault.Unavailable, "nothing was changed. %s", strings.Join(v.Warnings(), " "))
}

// checkNewest refuses to remove a machine if the local machine has missed changes of the control
// state. If the removal drops the hosts of the control state, the local machine's outdated copy
// would become the cluster's control state. Errors: Conflict.
func (o *Ops) checkNewest(ctx context.Context) error {
	if !o.Joined() || o.Mirror.Fresh(ctx) == nil {
		return nil
	}
	all, err := o.Members.List(ctx)
	_, known := o.Mirror.Known()
	for _, m := range all {
		if m.Up && !m.Here && m.Revision > known {
			return fault.New(fault.Conflict, "%s has a newer copy of buckets, keys and layout than this machine: run the command there", m.Name)
		}
	}
	return err
}

// assessment computes an Overview. It does no I/O.
type assessment struct {
	machines []MachineUse // excluding removed machines
	nodes    []ops.Node
	layout   *catalog.Layout
	staged   *catalog.StagedLayout
}

func (a assessment) overview() *Overview {
	up := a.nodesUp()
	intact := up.Except(a.nodesLackingRows()...)
	writable := intact.Except(a.unwritableNodes()...)
	v := &Overview{Overview: adminv2.Overview{Serves: hasControl(a.machines, "") && a.hasQuorums(up), Pending: a.pending()}, hasControl: hasControl(a.machines, "")}
	for _, m := range a.machines {
		v.Machines = append(v.Machines, m.Describe())
	}

	offline := a.filter(func(m MachineUse) bool { return !m.Up && !m.Joining })
	critical := a.filter(func(m MachineUse) bool {
		return m.Up && (m.Relay != "" || !hasControl(a.machines, m.ID) || !a.hasQuorums(writable.Except(m.Nodes...)) || m.Control && v.Pending != "")
	})
	v.MayLackWrites = a.layout != nil && (a.layout.Loss != nil || !layout.MarginOf(intact, &a.layout.Meta, &a.layout.Blocks).HasAllWrites())
	v.MayFail = v.Serves && len(critical) == 0

	switch {
	case !v.Serves:
		v.Summary = a.outage(offline)
	case len(critical) == 0:
		v.Summary = "Any one machine may fail."
	case len(critical)+len(offline) == len(a.machines):
		v.Summary = fmt.Sprintf("No machine may fail: the cluster is unavailable without %s.", a.list(critical, "or"))
	default:
		v.Summary = fmt.Sprintf("The cluster is unavailable without %s. Any one of the other machines may fail.", a.list(critical, "or"))
	}

	for _, m := range a.machines {
		if m.Relay != "" {
			v.Advice = append(v.Advice, m.Relay+".")
		}
		if m.Joining {
			v.Advice = append(v.Advice, a.label(m)+" is joining, and has not connected yet. If hangar join has stopped there, run it again.")
		}
	}

	v.Advice = append(v.Advice, a.offlineAdvice(offline, v.Serves)...)
	if !slices.ContainsFunc(offline, func(m MachineUse) bool { return m.Needed || m.Control }) {
		v.Advice = slices.Concat(v.Advice, a.emptyDiskAdvice(), a.layoutAdvice())
	}
	return v
}

func (a assessment) filter(keep func(MachineUse) bool) []MachineUse {
	return slices.DeleteFunc(slices.Clone(a.machines), func(m MachineUse) bool { return !keep(m) })
}

// hasControl reports whether a majority of the control state's hosts is up, not counting the
// machine with the given id.
func hasControl(all []MachineUse, without string) bool {
	hosts, up := 0, 0
	for _, m := range all {
		if m.Control {
			hosts++
			if m.Up && m.ID != without {
				up++
			}
		}
	}
	return 2*up > hosts
}

// nodesUp counts the storage nodes of the machines that have finished starting as up.
func (a assessment) nodesUp() layout.Liveness {
	up := map[object.NodeID]bool{}
	for _, m := range a.machines {
		for _, n := range m.Nodes {
			up[n] = m.Up && !m.Starting
		}
	}
	return layout.OnlyUp(up)
}

// unwritableNodes returns the nodes that cannot be part of a write quorum although their machine may be
// up, because their disk is full, failing or offline.
func (a assessment) unwritableNodes() (ids []object.NodeID) {
	for _, n := range a.nodes {
		if !n.Up {
			continue
		}
		ids = append(ids, n.OfflineNodes...)
		if n.Failing != "" {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

func (a assessment) nodesLackingRows() (ids []object.NodeID) {
	for _, n := range a.nodes {
		if n.LacksRows() {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// hasQuorums reports whether every partition has a quorum.
func (a assessment) hasQuorums(up layout.Liveness) bool {
	return a.layout != nil && layout.MarginOf(up, &a.layout.Meta, &a.layout.Blocks).HasQuorum()
}

// pending returns a message while the control state is still being replicated to three machines.
func (a assessment) pending() string {
	up := a.filter(func(m MachineUse) bool { return m.Up })
	ready := a.filter(func(m MachineUse) bool { return m.ControlReady })
	hostOffline := slices.ContainsFunc(a.machines, func(m MachineUse) bool { return m.Control && !m.Up })
	if len(up) < controlHosts || len(ready) >= controlHosts || hostOffline {
		return ""
	}
	return "Buckets, keys and layout are still being copied to three machines."
}

// outage explains why the cluster cannot serve requests.
func (a assessment) outage(offline []MachineUse) string {
	if len(offline) > 0 {
		return fmt.Sprintf("The cluster is unavailable: it is waiting for %s.", a.list(offline, "and"))
	}
	if starting := a.filter(func(m MachineUse) bool { return m.Starting }); len(starting) > 0 {
		return fmt.Sprintf("The cluster is not available yet: it is waiting for %s to start.", a.list(starting, "and"))
	}
	return "The cluster is unavailable: these machines have too few replicas of its data. Run: hangar recover"
}

// offlineAdvice suggests removing an offline machine only if the removal loses no data and leaves a
// cluster that can serve requests.
func (a assessment) offlineAdvice(offline []MachineUse, serves bool) (advice []string) {
	needed := slices.DeleteFunc(slices.Clone(offline), func(m MachineUse) bool { return !m.Needed && !m.Control })
	if !serves && len(needed) > 1 {
		return []string{"Switch them on, or check their network. If they are gone permanently, run: hangar recover"}
	}

	for _, m := range offline {
		switch name := a.label(m); {
		case a.layout.OpenLoss() != nil:
			advice = append(advice, name+" is offline, and may have writes that the others lack. If it still works, start it and run: hangar recover")
		case m.Alone > 0:
			advice = append(advice, fmt.Sprintf("%s is offline and has data that no running machine has: bring it back. If it is gone permanently, run: hangar recover", name))
		case len(a.filter(func(o MachineUse) bool { return o.Up && o.Name == m.Name })) == 1 && len(a.filter(func(o MachineUse) bool { return o.Name == m.Name })) == 2:
			advice = append(advice, fmt.Sprintf("%s is offline, and another machine is called %s too. If it was wiped and has joined again, run: hangar recover --lost %s", name, m.Name, shell.Quote(name)))
		default:
			advice = append(advice, fmt.Sprintf("%s is offline. If it is gone permanently or was wiped, run: hangar recover --lost %s", name, shell.Quote(name)))
		}
	}
	return advice
}

// emptyDiskAdvice returns advice for machines that run a new, empty node instead of a node in the
// layout.
func (a assessment) emptyDiskAdvice() (advice []string) {
	if a.layout == nil || a.layout.Change != nil {
		return nil
	}

	for _, r := range a.layout.Roles {
		m, found := a.emptyNode(r)
		if !found {
			continue
		}
		advice = append(advice, fmt.Sprintf("%s has started with an empty directory %s. If its disk is not mounted, stop Hangar there and mount it. If the disk is lost, run: hangar recover",
			a.label(m), r.Service))
	}
	return advice
}

// emptyNode finds an unassigned node that may have replaced the node of the role r. The unassigned
// node must run in the same zone, and the role's own node must be on no machine. Nodes with a
// staged role and nodes that take over a role automatically do not count.
func (a assessment) emptyNode(r catalog.Role) (_ MachineUse, found bool) {
	if slices.ContainsFunc(a.machines, func(m MachineUse) bool { return slices.Contains(m.Nodes, r.Node) }) {
		return MachineUse{}, false
	}
	for _, n := range a.nodes {
		assigned := ops.HasRole(a.layout.Roles, n.ID) ||
			a.staged != nil && slices.ContainsFunc(a.staged.Changes, func(c catalog.RoleChange) bool { return c.Node == n.ID })
		i := slices.IndexFunc(a.machines, func(m MachineUse) bool { return m.Up && m.Zone == r.Zone && slices.Contains(m.Nodes, n.ID) })
		if i >= 0 && n.Service == r.Service && !assigned && len(n.Replaces) == 0 {
			return a.machines[i], true
		}
	}
	return MachineUse{}, false
}

// layoutAdvice says how to give a new machine its data, and how to replace a removed machine.
func (a assessment) layoutAdvice() []string {
	if a.layout == nil || a.layout.Change != nil {
		return nil
	}

	joining := a.filter(func(m MachineUse) bool {
		return m.Up && !m.Needed && a.staged != nil &&
			slices.ContainsFunc(a.staged.Changes, func(c catalog.RoleChange) bool { return c.Role != nil && slices.Contains(m.Nodes, c.Node) })
	})
	if len(joining) > 0 {
		advice := []string{fmt.Sprintf("Nothing is stored on %s yet. To change that, run: hangar layout apply --wait", a.list(joining, "and"))}
		if a.layout.Blocks.Copies() == 1 && a.staged.Copies == 0 && !slices.ContainsFunc(a.staged.Changes, func(c catalog.RoleChange) bool { return c.Role != nil && c.Role.Witness }) {
			copies := min(len(joining)+len(a.filter(func(m MachineUse) bool { return m.Needed })), controlHosts)
			advice = slices.Insert(advice, 0, fmt.Sprintf("Data is not replicated. To add replicas, run: hangar layout config --copies %d", copies))
		}
		return advice
	}

	if a.staged != nil && slices.ContainsFunc(a.staged.Changes, func(c catalog.RoleChange) bool {
		return c.Role == nil && !slices.ContainsFunc(a.machines, func(m MachineUse) bool { return slices.Contains(m.Nodes, c.Node) })
	}) {
		return []string{"A machine was removed, and its data is missing one replica. To replace it, run: hangar invite"}
	}
	return nil
}

// label returns a name for a machine that commands resolve unambiguously.
func (a assessment) label(m MachineUse) string {
	for _, word := range []string{m.Name, m.Zone} {
		if found, err := findMachine(a.machines, nil, word); err == nil && found.ID == m.ID {
			return word
		}
	}
	return fmt.Sprintf("%.16s", m.ID)
}

// list formats the machines' labels as "a, b and c", with the given conjunction.
func (a assessment) list(some []MachineUse, conjunction string) string {
	names := make([]string, len(some))
	for i, m := range some {
		names[i] = a.label(m)
	}
	return enumerate(names, conjunction)
}

func enumerate(names []string, conjunction string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:len(names)-1], ", ") + " " + conjunction + " " + names[len(names)-1]
}

// relayWarning says which machines reach each other only through the machine m, and how to connect
// them directly.
func relayWarning(m ops.Machine, all []ops.Machine) string {
	var names []string
	port := "3901"
	for _, o := range all {
		if !slices.Contains(m.Dependents, o.ID) {
			continue
		}
		names = append(names, o.Name)
		if len(o.Addrs) > 0 {
			if _, own, err := net.SplitHostPort(o.Addrs[len(o.Addrs)-1]); err == nil {
				port = own
			}
		}
	}

	if len(names) == 0 {
		return ""
	}
	slices.Sort(names)
	return fmt.Sprintf("%s reach each other only through %s, so the cluster is unavailable without it. Forward TCP port %s to one of them, and set HANGAR_CLUSTER_ANNOUNCE=HOST:%s there if it is behind NAT",
		enumerate(names, "and"), m.Name, port, port)
}
