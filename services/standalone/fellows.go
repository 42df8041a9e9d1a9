package standalone

import (
	"cmp"
	"context"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/standalone/internal/machines"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// fellows are the machines of the cluster, as the admin service asks for them.
type fellows struct{ *server }

var _ admin.Machines = fellows{}

// Invite implements admin.Machines.
func (f fellows) Invite(ctx context.Context, addrs []string) (string, error) {
	return f.invite(ctx, addrs)
}

// List implements admin.Machines.
func (f fellows) List(context.Context) (all []admin.Machine, _ error) {
	seat := f.keeper.seat()
	for _, m := range f.net.Ever() {
		x := admin.Machine{
			ID: m.ID.String(), Name: m.Name, Zone: cmp.Or(m.Zone, f.c.Zone), Addrs: m.Addrs,
			Here: m.ID == f.net.Self(), Up: f.net.Linked(m.ID), Control: seat.Has(m.ID) && !m.Gone, Removed: m.Gone,
		}
		for _, text := range m.Nodes {
			if node, err := object.ParseNodeID(text); err == nil {
				x.Nodes = append(x.Nodes, node)
			}
		}
		all = append(all, x)
	}
	return all, nil
}

// Remove implements admin.Machines.
func (f fellows) Remove(ctx context.Context, id string, lost bool) (unheard []string, err error) {
	var who machines.ID
	if err := who.UnmarshalText([]byte(id)); err != nil {
		return nil, fault.Wrap(fault.Invalid, err, "remove")
	}
	if !lost {
		if err := f.keeper.spare(ctx, who); err != nil {
			return nil, fault.Wrap(fault.Conflict, err, "buckets, keys and layout")
		}
	}
	late, err := f.net.Remove(ctx, who)
	if err != nil {
		return nil, fault.Wrap(fault.Internal, err, "remove")
	}
	for _, m := range late {
		unheard = append(unheard, m.Name)
	}
	return unheard, fault.Wrap(fault.Unavailable, f.keeper.refound(ctx, f.mirror), "the machine is locked out, but it kept buckets, keys and layout, and nobody else does yet")
}
