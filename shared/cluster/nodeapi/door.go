package nodeapi

import (
	"context"
	"encoding/json"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// A `hangar nats` process has a join endpoint, through which machines join a cluster of separate
// processes. The identifiers below call the join endpoint a Door, and a machine that has joined
// through it a Guest. See docs/adr/0047.

const (
	opInvite  = "invite"
	opGuests  = "guests"
	opLockOut = "lock-out"
	opPropose = "propose"
)

// DoorStatus is the state of a NATS server's join endpoint.
type DoorStatus struct {
	// Name is the server's name.
	Name string `json:"name"`
	// Open is true if the cluster has ever invited a machine.
	Open bool `json:"open,omitempty"`
}

// InviteOrder is the request for an invitation.
type InviteOrder struct {
	Cluster string `json:"cluster"`
	// Addrs are additional addresses of the join endpoint, as host:port.
	Addrs []string `json:"addrs,omitempty"`
}

// Guest is a machine that has joined a cluster of separate processes.
type Guest struct {
	ID    string          `json:"id"`
	Name  string          `json:"name"`
	Zone  string          `json:"zone"`
	Nodes []object.NodeID `json:"nodes,omitempty"`
	// Up is true if the machine is connected to the responding server.
	Up      bool `json:"up,omitempty"`
	Removed bool `json:"removed,omitempty"`
}

// Door is the interface through which admin processes manage a NATS server's join endpoint.
type Door interface {
	// Invite returns the invitation for `hangar join`, and opens the join endpoints of all NATS
	// servers. Errors: Invalid if an address is malformed; Precondition if the endpoint cannot be
	// opened.
	Invite(ctx context.Context, order InviteOrder) (line string, err error)
	// Guests lists all joined machines, including removed machines.
	Guests(ctx context.Context) ([]Guest, error)
	// LockOut durably removes a joined machine and closes its connections. It is idempotent. Errors:
	// NotFound.
	LockOut(ctx context.Context, id string) error
}

// ServeDoor serves d over RPC as the join endpoint of the NATS server with the given id.
func ServeDoor(srv rpc.Server, self object.NodeID, d Door) (stop func(), err error) {
	return serve(srv, ServiceNATS, self,
		offer{opInvite, handler(d.Invite)},
		offer{opGuests, handler(func(ctx context.Context, _ none) ([]Guest, error) { return d.Guests(ctx) })},
		offer{opLockOut, handler(func(ctx context.Context, id string) (none, error) { return none{}, d.LockOut(ctx, id) })},
	)
}

var _ Door = Remote{}

// Invite implements Door.
func (r Remote) Invite(ctx context.Context, order InviteOrder) (string, error) {
	return query[string](ctx, r, opInvite, order)
}

// Guests implements Door.
func (r Remote) Guests(ctx context.Context) ([]Guest, error) {
	return query[[]Guest](ctx, r, opGuests, none{})
}

// LockOut implements Door.
func (r Remote) LockOut(ctx context.Context, id string) error {
	return r.ask(ctx, opLockOut, id, &none{})
}

// Proposal is the layout role that a joining machine requests for one of its nodes.
type Proposal struct {
	Node          object.NodeID `json:"node"`
	Service       string        `json:"service"`
	Zone          string        `json:"zone"`
	CapacityBytes int64         `json:"capacityBytes"`
	Witness       bool          `json:"witness,omitempty"`
}

// ServeProposals makes an admin process stage the roles that join endpoints forward with Propose.
func ServeProposals(srv rpc.Server, stage func(context.Context, []Proposal) error) (stop func(), err error) {
	return srv.HandleQueue(rpc.AnySubject("admin", opPropose), handler(func(ctx context.Context, all []Proposal) (none, error) {
		return none{}, stage(ctx, all)
	}))
}

// Propose asks any admin process to stage layout roles. It is idempotent.
func Propose(ctx context.Context, c rpc.Caller, all []Proposal) error {
	head, err := json.Marshal(all)
	if err != nil {
		return fault.Wrap(fault.Internal, err, "encoding roles")
	}
	_, err = c.Call(ctx, rpc.Target{Subject: rpc.AnySubject("admin", opPropose)}, rpc.Message{Head: head})
	return err
}
