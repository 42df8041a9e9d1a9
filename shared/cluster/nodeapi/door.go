package nodeapi

import (
	"context"
	"encoding/json"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// A door is the part of a `hangar nats` through which machines join a cluster of separate
// processes. Such a machine is a guest. See docs/adr/0047.

const (
	opInvite  = "invite"
	opGuests  = "guests"
	opLockOut = "lock-out"
	opPropose = "propose"
)

// DoorStatus is what a NATS server says of its door.
type DoorStatus struct {
	// Name is the server's name.
	Name string `json:"name"`
	// Open says that the cluster has invited a machine at some time.
	Open bool `json:"open,omitempty"`
}

// InviteOrder asks a door for an invitation.
type InviteOrder struct {
	Cluster string `json:"cluster"`
	// Addrs are further addresses of the door, host:port.
	Addrs []string `json:"addrs,omitempty"`
}

// Guest is a machine that has joined through a door.
type Guest struct {
	ID    string          `json:"id"`
	Name  string          `json:"name"`
	Zone  string          `json:"zone"`
	Nodes []object.NodeID `json:"nodes,omitempty"`
	// Up says that the machine is connected to the door that answers.
	Up      bool `json:"up,omitempty"`
	Removed bool `json:"removed,omitempty"`
}

// Door is what admin processes ask of a NATS server.
type Door interface {
	// Invite returns the line for `hangar join`, and opens the doors of all servers.
	// Errors: Invalid, an address is none; Precondition, the door cannot be opened.
	Invite(ctx context.Context, order InviteOrder) (line string, err error)
	// Guests lists all guests, the removed ones too.
	Guests(ctx context.Context) ([]Guest, error)
	// LockOut removes a guest durably and cuts its connections. It may be repeated.
	// Errors: NotFound.
	LockOut(ctx context.Context, id string) error
}

// ServeDoor offers the door of the NATS server self.
func ServeDoor(srv rpc.Server, self object.NodeID, d Door) (stop func(), err error) {
	return serve(srv, ServiceNATS, self,
		offer{opInvite, handler(d.Invite)},
		offer{opGuests, handler(func(ctx context.Context, _ none) ([]Guest, error) { return d.Guests(ctx) })},
		offer{opLockOut, handler(func(ctx context.Context, id string) (none, error) { return none{}, d.LockOut(ctx, id) })},
	)
}

var _ Door = Remote{}

// Invite implements Door.
func (r Remote) Invite(ctx context.Context, order InviteOrder) (line string, err error) {
	err = r.ask(ctx, opInvite, order, &line)
	return line, err
}

// Guests implements Door.
func (r Remote) Guests(ctx context.Context) (all []Guest, err error) {
	err = r.ask(ctx, opGuests, none{}, &all)
	return all, err
}

// LockOut implements Door.
func (r Remote) LockOut(ctx context.Context, id string) error {
	return r.ask(ctx, opLockOut, id, &none{})
}

// Proposal is the role that a guest asks for one of its nodes.
type Proposal struct {
	Node          object.NodeID `json:"node"`
	Service       string        `json:"service"`
	Zone          string        `json:"zone"`
	CapacityBytes int64         `json:"capacityBytes"`
	Witness       bool          `json:"witness,omitempty"`
}

// ServeProposals has an admin process stage the roles that doors pass on.
func ServeProposals(srv rpc.Server, stage func(context.Context, []Proposal) error) (stop func(), err error) {
	return srv.HandleQueue(rpc.AnySubject("admin", opPropose), handler(func(ctx context.Context, all []Proposal) (none, error) {
		return none{}, stage(ctx, all)
	}))
}

// Propose has any admin process stage roles. It may be repeated.
func Propose(ctx context.Context, c rpc.Caller, all []Proposal) error {
	head, err := json.Marshal(all)
	if err != nil {
		return fault.Wrap(fault.Internal, err, "encoding roles")
	}
	_, err = c.Call(ctx, rpc.Target{Subject: rpc.AnySubject("admin", opPropose)}, rpc.Message{Head: head})
	return err
}
