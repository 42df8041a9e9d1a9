// Package joinservers manages the machines that join a cluster of separate processes through its
// NATS servers.
package joinservers

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// joinServerTimeout bounds a request to one NATS server.
const joinServerTimeout = 5 * time.Second

// Machines implements ops.Machines for a cluster of separate processes. In such a cluster, the NATS
// servers admit joining machines and store the list of joined machines: see docs/adr/0047.
type Machines struct {
	Fleet  *fleet.Monitor
	Conn   *rpc.Conn
	Mirror *control.Mirror
}

var _ ops.Machines = Machines{}

// joinServer is a NATS server through which machines can join.
type joinServer struct {
	nodeapi.Remote
	nodeapi.DoorStatus
	up bool
}

// all returns the NATS servers through which machines can join, sorted by name.
func (d Machines) all() (all []joinServer) {
	for _, s := range d.Fleet.NATSServers() {
		if s.Door != nil {
			all = append(all, joinServer{nodeapi.Remote{Caller: d.Conn, Service: nodeapi.ServiceNATS, Node: s.ID}, *s.Door, s.Up})
		}
	}
	slices.SortFunc(all, func(a, b joinServer) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// call sends one request to the join endpoint of a NATS server.
func (o joinServer) call(ctx context.Context, request func(context.Context) error) error {
	if !o.up {
		return fault.New(fault.Unavailable, "the NATS server %s is offline", o.Name)
	}
	ctx, cancel := context.WithTimeout(ctx, joinServerTimeout)
	defer cancel()
	err := request(ctx)
	if fault.Is(err, fault.Indeterminate) { // NATS silently drops messages that a user may not publish
		return fault.New(fault.Unavailable, "the NATS server %s does not answer. If its users are from an earlier version, run hangar init secrets again and restart the NATS servers", o.Name)
	}
	return fault.Wrap(fault.KindOf(err), err, "NATS server %s", o.Name)
}

// Invite implements ops.Machines. The first live NATS server issues the invitation, because the load
// balancer in deploy/compose forwards to that server.
func (d Machines) Invite(ctx context.Context, addrs []string) (line string, err error) {
	if _, err := d.Fleet.Confirm(ctx, nodeapi.Window); err != nil {
		return "", err
	}

	order := nodeapi.InviteOrder{Cluster: d.Mirror.View().Cluster.ID, Addrs: addrs}
	err = fault.New(fault.Precondition, "machines join through hangar nats, and no such server of this version runs, or all have HANGAR_CLUSTER_ADDR=off")
	for _, o := range d.all() {
		err = o.call(ctx, func(ctx context.Context) (err error) {
			line, err = o.Invite(ctx, order)
			return err
		})
		if err == nil { // the join endpoints are open now, and List queries only servers with an open endpoint
			_, err = d.Fleet.Confirm(ctx, nodeapi.Window)
			return line, err
		}
		if !fault.Is(err, fault.Unavailable) {
			break
		}
	}
	return "", err
}

// List implements ops.Machines.
func (d Machines) List(ctx context.Context) (all []ops.Machine, err error) {
	answered := false
	for _, o := range d.all() {
		if !o.Open {
			continue
		}
		err = o.call(ctx, func(ctx context.Context) error {
			guests, err := o.Guests(ctx)
			all = mergeGuests(all, guests)
			answered = answered || err == nil
			return err
		})
	}

	if answered {
		return all, nil
	}
	return nil, err
}

// mergeGuests merges one NATS server's list of joined machines into the combined list.
func mergeGuests(all []ops.Machine, guests []nodeapi.Guest) []ops.Machine {
	for _, g := range guests {
		i := slices.IndexFunc(all, func(m ops.Machine) bool { return m.ID == g.ID })
		if i < 0 {
			i = len(all)
			all = append(all, ops.Machine{ID: g.ID, Name: g.Name, Zone: g.Zone})
		}
		m := &all[i]
		if g.Up || len(m.Nodes) == 0 { // a connected machine reports to its own server first
			m.Nodes = g.Nodes
		}
		m.Up, m.Removed = m.Up || g.Up, m.Removed || g.Removed
	}
	return all
}

// Remove implements ops.Machines. A NATS server that misses the request learns of the removal from the
// other NATS servers.
func (d Machines) Remove(ctx context.Context, id string, _ bool) (unconfirmed []string, err error) {
	var confirmed []string
	for _, o := range d.all() {
		switch failed := o.call(ctx, func(ctx context.Context) error { return o.LockOut(ctx, id) }); {
		case failed == nil:
			confirmed = append(confirmed, o.Name)
		case !fault.Is(failed, fault.NotFound): // a server that does not know the machine does not admit it
			unconfirmed = append(unconfirmed, o.Name)
			err = errors.Join(err, failed)
		}
	}

	if len(confirmed) == 0 {
		return nil, fault.Wrap(fault.Unavailable, cmp.Or(err, errors.New("no NATS server knows the machine")), "the machine is not locked out")
	}

	// A replaced container stays listed for a while under the same name as its successor.
	return slices.DeleteFunc(slices.Compact(unconfirmed), func(name string) bool { return slices.Contains(confirmed, name) }), nil
}

// ServeProposals passes the layout roles that machines propose after joining to stage.
func ServeProposals(conn *rpc.Conn, stage func(context.Context, []catalog.Role) error) (stop func(), err error) {
	return nodeapi.ServeProposals(conn, func(ctx context.Context, all []nodeapi.Proposal) error {
		var roles []catalog.Role
		for _, p := range all {
			roles = append(roles, catalog.Role{Node: p.Node, Service: p.Service, Zone: p.Zone, CapacityBytes: p.CapacityBytes, Witness: p.Witness})
		}
		return stage(ctx, roles)
	})
}
