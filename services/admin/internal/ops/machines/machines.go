// Package machines invites, lists and removes the machines of a joined cluster.
package machines

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/ops/layouts"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// Ops holds the dependencies of the use cases. It is safe for concurrent use.
type Ops struct {
	*ops.Cluster
	Members ops.Machines
	Layouts *layouts.Ops
	// UpdateDisks is nil unless this process is a server with several disks.
	UpdateDisks func(context.Context, adminv2.DiskUpdate) (adminv2.DiskUpdateState, error)
}

// Joined reports whether the cluster consists of several hangar server processes.
func (o *Ops) Joined() bool {
	p, ok := o.Members.(ops.Peers)
	return ok && p.Joined()
}

// Held describes a machine's share of the stored data.
type Held struct {
	// Partitions is the number of metadata and block partitions of which the machine has a replica.
	Partitions int
	// Alone is the number of the machine's partitions that have no full replica on another online
	// machine.
	Alone int
}

// MachineUse is a machine together with its role in the cluster.
type MachineUse struct {
	ops.Machine
	Held
	// Needed is true if the machine must stay until its data has moved to other machines.
	Needed bool
	// Witness is true if the machine's block node is the witness, which votes in quorums but stores a
	// block only while a full replica lacks it.
	Witness bool
	// Relay is a warning that names the machines which reach each other only through this machine,
	// and the port to forward. Relay is empty if no machines depend on this machine as a relay.
	Relay string
}

// List lists the cluster's machines, sorted by name. Given a non-empty search term, List
// returns only the machine with that name, zone or id prefix. Errors: NotFound; Invalid if the
// search term is ambiguous.
func (o *Ops) List(ctx context.Context, word string) ([]MachineUse, error) {
	o.Fleet.Refresh(ctx, fleet.Recent)
	return o.list(ctx, word, layout.OnlyUp(o.Fleet.Cached().Up()))
}

// listConfirmed is List for a command that may give up data.
func (o *Ops) listConfirmed(ctx context.Context, word string) ([]MachineUse, error) {
	if o.Joined() {
		return o.List(ctx, word) // Peers.List is a survey itself
	}
	alive, err := o.Fleet.Confirm(ctx, nodeapi.Window)
	if err != nil {
		return nil, err
	}
	return o.list(ctx, word, alive.Up)
}

func (o *Ops) list(ctx context.Context, word string, up layout.Liveness) ([]MachineUse, error) {
	listed, err := o.Members.List(ctx)
	if err != nil {
		return nil, err
	}

	if o.Joined() {
		up = nodesOfPeers(listed)
	}

	var all, removed []MachineUse
	for _, m := range listed {
		if m.Removed {
			removed = append(removed, o.machineUse(m, listed, up))
		} else {
			all = append(all, o.machineUse(m, listed, up))
		}
	}

	slices.SortFunc(all, func(a, b MachineUse) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
	if word == "" {
		return all, nil
	}
	m, err := findMachine(all, removed, word)
	return []MachineUse{m}, err
}

// nodesOfPeers returns the storage nodes that are up. An implementation of Peers knows which nodes are
// up without asking NATS, which may have gone down with a machine.
func nodesOfPeers(all []ops.Machine) layout.Liveness {
	up := map[object.NodeID]bool{}
	for _, m := range all {
		for _, n := range m.Nodes {
			up[n] = m.Up && !m.Starting
		}
	}
	return layout.OnlyUp(up)
}

func (o *Ops) machineUse(m ops.Machine, all []ops.Machine, up layout.Liveness) MachineUse {
	u := MachineUse{Machine: m, Held: countPartitions(o.View().Layout, m.Nodes, up), Relay: relayWarning(m, all)}
	if l := o.View().Layout; l != nil {
		u.Zone = cmp.Or(layouts.ZoneOf(l, m.Nodes), m.Zone)
	}
	for _, n := range m.Nodes {
		if l := o.View().Layout; l != nil && l.Blocks.Witness == n {
			u.Witness = true
		}
		for _, s := range catalog.StorageServices {
			u.Needed = u.Needed || o.Layouts.Duty(s, n) != adminv2.DutyNone
		}
	}
	return u
}

// countPartitions counts the partitions of which the given nodes have a replica, and how many of
// these partitions have no full replica on another online node.
func countPartitions(l *catalog.Layout, nodes []object.NodeID, up layout.Liveness) (h Held) {
	if l == nil {
		return h
	}

	for _, s := range catalog.StorageServices {
		ring := l.Ring(s)
		for p := range ring.Assign {
			// Use the assignment before a layout change, because new replicas may be incomplete.
			before := ring.Sets(layout.Partition(p))[0]
			if !slices.ContainsFunc(nodes, before.Has) {
				continue
			}
			h.Partitions++
			if !ring.PartitionMargin(layout.Partition(p), up.Except(nodes...)).HasCopy() {
				h.Alone++
			}
		}
	}
	return h
}

// Describe converts a machine to its API form.
func (m MachineUse) Describe() adminv2.Machine {
	nodes := make([]string, 0, len(m.Nodes))
	for _, n := range m.Nodes {
		nodes = append(nodes, n.Long())
	}
	return adminv2.Machine{
		ID: m.ID, Name: m.Name, Zone: m.Zone, Addresses: append([]string{}, m.Addrs...), Here: m.Here, Up: m.Up, Control: m.Control, Nodes: nodes,
		Needed: m.Needed, Witness: m.Witness, Partitions: m.Partitions, OnlyCopies: m.Alone, Starting: m.Starting, Joining: m.Joining, Relay: m.Relay,
	}
}

// RemoveMachine revokes a machine's access to the cluster. It is idempotent. Errors: NotFound;
// Invalid if the name is ambiguous or refers to this machine; Conflict if the cluster needs the
// machine.
func (o *Ops) RemoveMachine(ctx context.Context, r adminv2.MachineRemoval) (out adminv2.RemovedMachine, err error) {
	if r.Machine == "" {
		return out, fault.New(fault.Invalid, "specify a machine")
	}

	all, err := o.listConfirmed(ctx, r.Machine)
	if err != nil {
		return out, err
	}

	m := all[0]
	out.Machine = m.Describe()
	switch {
	case m.Here:
		return out, fault.New(fault.Invalid, "%s is this machine: remove it from another machine", m.Name)
	case r.Lost && m.Alone > 0 && !r.GiveUp:
		return out, fault.New(fault.Conflict, "%s has the only copy of %d of %d partitions: removing it loses them", m.Name, m.Alone, m.Partitions)
	case m.Relay != "" && (!r.Lost || !r.GiveUp):
		return out, fault.New(fault.Conflict, "%s", m.Relay)
	case !r.Lost && m.Needed:
		return out, fault.New(fault.Conflict, "%s still stores data that the cluster needs: remove its nodes from the layout first", m.Name)
	}

	if err := o.checkNewest(ctx); err != nil {
		return out, err
	}
	if out.Unheard, err = o.Members.Remove(ctx, m.ID, r.Lost); err != nil {
		return out, err
	}

	o.Log.WarnContext(ctx, "a machine was removed from the cluster", "machine", m.Name, "lost", r.Lost)
	if !r.Lost {
		return out, nil
	}
	return out, fault.Wrap(fault.Unavailable, o.Layouts.SkipLost(ctx, m.Nodes), "%s is locked out, but the layout may wait for it", m.Name)
}

// findMachine returns the machine with the given id, name, zone or id prefix. Exact matches among
// removed machines take precedence over id prefixes, so that a repeated removal does not hit
// another machine whose id happens to start with the name.
func findMachine(all, removed []MachineUse, word string) (m MachineUse, err error) {
	id := func(m MachineUse) bool { return m.ID == word }
	name := func(m MachineUse) bool { return m.Name == word }
	zone := func(m MachineUse) bool { return m.Zone == word }
	begins := func(m MachineUse) bool { return word != "" && strings.HasPrefix(m.ID, strings.ToLower(word)) }
	for _, match := range []struct {
		at []MachineUse
		is func(MachineUse) bool
	}{{all, id}, {all, name}, {all, zone}, {removed, id}, {removed, name}, {removed, zone}, {all, begins}, {removed, begins}} {
		found := slices.DeleteFunc(slices.Clone(match.at), func(m MachineUse) bool { return !match.is(m) })
		switch len(found) {
		case 0:
			continue
		case 1:
			return found[0], nil
		}
		return m, fault.New(fault.Invalid, "%d machines are called %q: specify the zone or the id of one", len(found), word)
	}
	return m, fault.New(fault.NotFound, "no machine of the cluster is called %q", word)
}
