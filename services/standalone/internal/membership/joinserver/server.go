// Package joinserver lets machines join a cluster of separate processes. Each `hangar nats` runs a
// join server. Stored names, package nodeapi and docs/adr/0047 use the word "door" for a join
// server.
//
// A machine that has redeemed an invitation at a join server is called a guest. Any join server can
// connect a service of a joined machine to NATS, as the NATS user of that service. A joined machine
// gets no NATS password, and never gets the permissions of the admin service.
package joinserver

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/privatedir"
	"hangar.example/hangar.git/services/standalone/internal/membership/machines"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// republishInterval is the interval at which an active join server resends its machine list, in
// case NATS has lost a message.
const republishInterval = 5 * time.Minute

// listSubject carries machine lists between join servers. The NATS users of services have no access
// to this subject.
var listSubject = rpc.ServiceSubject(nodeapi.ServiceNATS, "machines")

// memberList is the machine list of a join server. An inactive server sends an empty list, and the
// active servers respond with their lists.
type memberList struct {
	Cluster  string             `json:"cluster,omitempty"`
	Machines []machines.Machine `json:"machines,omitempty"`
}

// Server is the join server of one NATS server. A Server becomes active when the cluster issues its
// first invitation.
type Server struct {
	o        machines.Options
	nats     *natsd.Server
	conn     *rpc.Conn
	net      *machines.Network // nil if the server is turned off or failed to start
	startErr error
	announce chan struct{} // wakes publishLists; buffered for one
}

var _ nodeapi.Door = (*Server)(nil)

// Start runs the join server of the given NATS server in the lifecycle group g. The join server
// opens no port and writes nothing until the cluster's first invitation. If the join server cannot
// use its files or its port, the NATS server keeps running: see Warnings.
func Start(g *lifecycle.Group, s *natsd.Server, self object.NodeID, o machines.Options) (*Server, error) {
	o.JoinServer = true
	js := &Server{o: o, nats: s, announce: make(chan struct{}, 1)}
	if o.Listen == "off" {
		return js, nil
	}
	n, err := machines.Open(o)
	if err == nil {
		err = n.Start(g.Context())
	}
	if err != nil {
		js.startErr = err
		return js, nil //nolint:nilerr // reported by Warnings
	}
	js.net = n
	for _, service := range []string{machines.Meta, machines.Blocks, machines.Gateway} {
		n.Serve(natsService(service), func(ctx context.Context, c net.Conn) { js.proxy(ctx, c, service) })
	}
	n.Serve(proposeService, js.forwardProposal)

	login := rpc.Options{InProcess: s.InProcess(), Name: "door", InboxPrefix: "_INBOX_" + nodeapi.ServiceNATS, Node: self, Logger: o.Log, Workers: 4, Queue: 64}
	login.User, login.Password, login.Token = s.Login()
	if js.conn, err = rpc.Connect(g.Context(), login); err != nil {
		return nil, err
	}
	g.Defer("connection of the join server", func(context.Context) error { js.conn.Close(); return nil })
	g.Go("joined machines", n.Run)
	g.Go("updates of the machine list", js.publishLists)
	if _, err := js.conn.Handle(listSubject, js.mergeList); err != nil {
		return nil, err
	}
	js.Announce()
	_, err = nodeapi.ServeDoor(js.conn, self, js)
	return js, err
}

// Status returns the join server's status for nodeapi, or nil if no machine can join through this
// server.
func (js *Server) Status() *nodeapi.DoorStatus {
	if js.net == nil {
		return nil
	}
	_, active := js.net.Cluster()
	return &nodeapi.DoorStatus{Name: js.o.Name, Open: active}
}

// Warnings returns the reason why the join server failed to start, if it did.
func (js *Server) Warnings() []string {
	if js.startErr == nil {
		return nil
	}
	return []string{fmt.Sprintf("joined machines cannot connect to this server: %v", js.startErr)}
}

// Announce makes the server send its machine list to the other join servers.
func (js *Server) Announce() { patience.Wake(js.announce) }

// publishLists sends the machine list after each change, after Announce and periodically, until ctx
// ends.
func (js *Server) publishLists(ctx context.Context) error {
	changed := js.net.Changed()
	repeat := (<-chan time.Time)(nil)
	for {
		select {
		case <-changed:
		case <-repeat:
		case <-js.announce:
		case <-ctx.Done():
			return nil
		}

		changed = js.net.Changed()
		var list memberList
		if cluster, active := js.net.Cluster(); active {
			list = memberList{cluster.ID, js.net.AllMachines()}
			repeat = time.After(republishInterval)
		}

		b, err := json.Marshal(list)
		if err != nil {
			return err
		}
		js.conn.Publish(ctx, listSubject, rpc.Message{Payload: b})
	}
}

// mergeList merges the machine list of another join server. If the received list is outdated, this
// server announces the merged list.
func (js *Server) mergeList(ctx context.Context, m rpc.Message) (none rpc.Message, err error) {
	var list memberList
	if err := json.Unmarshal(m.Payload, &list); err != nil {
		return none, fault.Wrap(fault.Invalid, err, "machine list of another join server")
	}

	behind := js.Status().Open
	if list.Cluster != "" {
		if err = js.activate(ctx, list.Cluster); err == nil {
			behind, err = js.net.Merge(list.Machines)
		}
	}
	if err != nil {
		js.o.Log.WarnContext(ctx, "cannot merge the machine list of another NATS server", "error", err)
	} else if behind {
		js.Announce()
	}
	return none, err
}

// activate creates the machine list of a cluster and opens the port, unless the server is already
// active.
func (js *Server) activate(ctx context.Context, cluster string) error {
	if err := privatedir.Make(js.o.Dir); err != nil {
		return err
	}
	if err := js.net.Bootstrap(context.WithoutCancel(ctx), cluster, ""); err != nil {
		return err
	}
	if known, _ := js.net.Cluster(); known.ID != cluster {
		return fmt.Errorf("%s lists the machines of another cluster: stop the server and remove that directory", js.o.Dir)
	}
	return nil
}

// Invite implements nodeapi.Door.
func (js *Server) Invite(ctx context.Context, order nodeapi.InviteOrder) (string, error) {
	if err := machines.CheckAddrs(order.Addrs); err != nil {
		return "", fault.New(fault.Invalid, "%v", err)
	}
	if order.Cluster == "" {
		return "", fault.New(fault.Unavailable, "there is no cluster yet")
	}
	if err := js.activate(ctx, order.Cluster); err != nil {
		return "", fault.Wrap(fault.Precondition, err, "no machine can connect")
	}
	line, err := js.net.Invite(order.Addrs)
	return line, fault.Wrap(fault.Internal, err, "invite")
}

// Guests implements nodeapi.Door.
func (js *Server) Guests(context.Context) (all []nodeapi.Guest, _ error) {
	for _, m := range js.net.AllMachines() {
		if m.Guest() {
			all = append(all, nodeapi.Guest{ID: m.ID.String(), Name: m.Name, Zone: m.Zone, Nodes: m.NodeIDs(), Up: js.net.Linked(m.ID), Removed: m.Removed})
		}
	}
	return all, nil
}

// LockOut implements nodeapi.Door.
func (js *Server) LockOut(_ context.Context, id string) error {
	for _, m := range js.net.AllMachines() {
		if m.Guest() && m.ID.String() == id {
			return fault.Wrap(fault.Internal, js.net.LockOut(m.ID), "lock %s out", m.Name)
		}
	}
	return fault.New(fault.NotFound, "no machine %s has joined", id)
}

// guest returns the joined machine at the other end of a connection, or nil for any other caller.
func (js *Server) guest(c net.Conn) *machines.Machine {
	id, _ := machines.Caller(c)
	if m := js.net.Lookup(id); m.Guest() {
		return m
	}
	return nil
}

// proxy connects a service of a joined machine to NATS, if the machine was admitted for that
// service.
func (js *Server) proxy(ctx context.Context, c net.Conn, service string) {
	if m := js.guest(c); m == nil || !slices.Contains(m.Services, service) {
		c.Close()
		return
	}
	if err := js.nats.Proxy(c, service); err != nil { // normal: a joined machine dials all join servers, and keeps only the first connection
		js.o.Log.DebugContext(ctx, "a joined machine did not connect to NATS", "error", err)
	}
}
