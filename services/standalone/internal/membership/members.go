package membership

import (
	"cmp"
	"context"
	"slices"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/standalone/internal/membership/machines"
	"hangar.example/hangar.git/shared/domain/fault"
)

// peers implements admin.Peers.
type peers struct{ *Member }

// Peers returns the machine list for the admin service. The result may be used only after Attach.
func (m *Member) Peers() admin.Peers { return peers{m} }

// Joined implements admin.Peers.
func (p peers) Joined() bool { return len(p.net.AllMachines()) > 1 }

// Invite implements admin.Machines.
func (p peers) Invite(ctx context.Context, addrs []string) (string, error) {
	if p.o.NATSToken != "" {
		return "", fault.New(fault.Precondition, "a server with HANGAR_NATS_TOKEN cannot invite: start it without HANGAR_NATS_LISTEN and HANGAR_NATS_TOKEN")
	}
	if err := machines.CheckAddrs(addrs); err != nil {
		return "", fault.New(fault.Invalid, "%v", err)
	}

	cluster := p.local.Mirror.View().Cluster.ID
	if cluster == "" {
		return "", fault.New(fault.Unavailable, "there is no cluster yet")
	}
	if err := p.net.Bootstrap(context.WithoutCancel(ctx), cluster, p.o.Zone); err != nil {
		return "", fault.Wrap(fault.Precondition, err, "no other machine can connect")
	}
	line, err := p.net.Invite(addrs)
	return line, fault.Wrap(fault.Internal, err, "invite")
}

// List implements admin.Machines.
func (p peers) List(ctx context.Context) (all []admin.Machine, _ error) {
	// The list is read first. A machine that connects during the survey then still counts as joining.
	listed := p.net.AllMachines()
	up := p.net.Survey(ctx)
	group := p.host.Group()
	current := p.host.CurrentReplicas(ctx, p.local.Admin, group, up)
	for _, m := range listed {
		presence, isUp := up[m.ID]
		x := admin.Machine{
			ID: m.ID.String(), Name: m.Name, Zone: cmp.Or(m.Zone, p.o.Zone), Addrs: m.Addrs, Nodes: m.NodeIDs(),
			Here: m.ID == p.net.Self(), Up: isUp && !m.Removed, Starting: presence.Starting, Revision: presence.Revision, Control: group.Has(m.ID) && !m.Removed, Removed: m.Removed,
		}
		x.Joining = !x.Up && !x.Control && m.Unpublished()
		x.ControlReady = x.Control && x.Up && presence.HostedEdition == group.Edition && slices.Contains(current, x.ID)
		for _, id := range up.Dependents(m.ID) {
			x.Dependents = append(x.Dependents, id.String())
		}
		all = append(all, x)
	}
	return all, nil
}

// Remove implements admin.Machines.
func (p peers) Remove(ctx context.Context, id string, lost bool) (unreached []string, err error) {
	var machine machines.ID
	if err := machine.UnmarshalText([]byte(id)); err != nil {
		return nil, fault.Wrap(fault.Invalid, err, "remove")
	}
	if !lost {
		if err := p.host.Evacuate(ctx, machine); err != nil {
			return nil, fault.Wrap(fault.Conflict, err, "buckets, keys and layout")
		}
	}

	late, err := p.net.Remove(ctx, machine)
	if err != nil {
		return nil, fault.Wrap(fault.Internal, err, "remove")
	}

	for _, m := range late {
		unreached = append(unreached, m.Name)
	}
	return unreached, fault.Wrap(fault.Unavailable, p.host.RecoverQuorum(ctx, p.local.Mirror), "the machine is locked out, but it hosted buckets, keys and layout, and no other machine has taken over yet")
}
