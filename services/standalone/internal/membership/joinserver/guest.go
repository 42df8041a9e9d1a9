package joinserver

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"

	"hangar.example/hangar.git/services/standalone/internal/membership/machines"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const (
	// proposeService is the service that forwards the layout roles proposed by a joined machine to an
	// admin process.
	proposeService = "propose"
	// maxProposalBytes bounds the size of a role proposal and of its response.
	maxProposalBytes = 4 << 10
	// timeout bounds the time to connect to a join server, and the time for a role proposal.
	timeout = 15 * time.Second
)

// natsService returns the name under which join servers offer NATS connections for a service.
func natsService(service string) string { return "nats-" + service }

// natsDialer connects one service of a joined machine to NATS.
type natsDialer struct {
	net     *machines.Network
	service string
}

// InProcessConn connects to NATS through any join server: see rpc.Options.InProcess.
func (e natsDialer) InProcessConn() (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return e.net.DialJoinServer(ctx, natsService(e.service))
}

var errNoDirectConn = errors.New("a machine that has joined separate processes connects to NATS only")

// ConfigureRPC makes a service of a joined machine connect to NATS through a join server. Direct
// connections to nodes are turned off, because nodes announce addresses of the cluster's private
// network.
func ConfigureRPC(n *machines.Network, service string, o *rpc.Options) {
	o.InProcess, o.InboxPrefix = natsDialer{n, service}, "_INBOX_"+service
	o.Dial = func(context.Context, string) (net.Conn, error) { return nil, errNoDirectConn }
}

// Probe returns nil if the given service of a joined machine can reach a join server.
func Probe(ctx context.Context, n *machines.Network, service string) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c, err := n.DialJoinServer(ctx, natsService(service))
	if err == nil {
		c.Close()
	}
	return err
}

// Propose asks the cluster to stage layout roles for the nodes of a joined machine. Propose is
// idempotent.
func Propose(ctx context.Context, n *machines.Network, roles []nodeapi.Proposal) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c, err := n.DialJoinServer(ctx, proposeService)
	if err != nil {
		return err
	}
	return machines.SendCommand(ctx, c, roles, maxProposalBytes)
}

// forwardProposal handles a Propose request on the join server.
func (js *Server) forwardProposal(ctx context.Context, c net.Conn) {
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	defer context.AfterFunc(ctx, func() { c.Close() })()

	m := js.guest(c)
	if m == nil {
		return
	}

	machines.ServeCommand(ctx, c, maxProposalBytes, func(ctx context.Context, roles []nodeapi.Proposal) error {
		if err := restrictRoles(roles, m); err != nil {
			return err
		}
		return nodeapi.Propose(ctx, js.conn, roles)
	})
}

// restrictRoles sets the zone of the proposed roles to the zone of the joined machine. The machine
// may propose at most one role for each storage service that it has joined for, and no other role.
func restrictRoles(roles []nodeapi.Proposal, guest *machines.Machine) error {
	left := slices.Clone(guest.Services)
	for i, r := range roles {
		at := slices.Index(left, r.Service)
		if at < 0 || r.Service == machines.Gateway {
			return errors.New("the machine has not joined for that role")
		}
		left = slices.Delete(left, at, at+1)
		roles[i].Zone = guest.Zone
	}
	return nil
}
