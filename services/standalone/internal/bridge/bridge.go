// Package bridge connects the child processes of a server to its NATS server, to its mirror of the
// control state, to each other and to other machines. Every connection begins with the handshake of
// package stream, in which both sides prove that they know a secret.
package bridge

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	"hangar.example/hangar.git/services/standalone/internal/membership"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/wire/rpc/stream"
)

const (
	// ticketLifetime is unlimited in effect: a ticket ends with its child.
	ticketLifetime = 100 * 365 * 24 * time.Hour
	dialTimeout    = 10 * time.Second
)

// Network connects a process to NATS and to the nodes of other processes.
type Network interface {
	InProcessConn() (net.Conn, error)
	Dial(ctx context.Context, addr string) (net.Conn, error)
}

// Hub is the server's end. Set its fields before use.
type Hub struct {
	Network
	Log *slog.Logger

	sockets sync.Map // a node's address in the cluster → its socket in a child
}

// Admit serves one child until ctx ends, and returns its credentials.
func (h *Hub) Admit(ctx context.Context, mirror *control.Mirror) (t Ticket, err error) {
	socket, err := Listen(ctx)
	if err != nil {
		return t, err
	}
	l := stream.ListenOn(ctx, socket, []string{socket.Addr().String()}, false)
	context.AfterFunc(ctx, l.Close)

	invite := func(serve func(context.Context, *stream.Conn) error) stream.Invitation {
		v, failed := l.InviteFor(ticketLifetime, func(c *stream.Conn) {
			if err := serve(ctx, c); err != nil {
				h.Log.DebugContext(ctx, "a connection of a child process has ended", "error", err)
			}
		})
		err = errors.Join(err, failed)
		return v
	}

	t.NATS = invite(h.serveNATS)
	t.Nodes = invite(h.serveDial)
	t.Control = invite(func(ctx context.Context, c *stream.Conn) error { return mirror.Feed(ctx, c) })
	return t, err
}

func (h *Hub) serveNATS(ctx context.Context, c *stream.Conn) error {
	server, err := h.InProcessConn()
	if err == nil {
		membership.Splice(ctx, c, server)
	}
	return err
}

// serveDial answers Ticket.Dial: with the socket of another child, with an error, or with an empty
// frame, after which the connection leads to another machine.
func (h *Hub) serveDial(ctx context.Context, c *stream.Conn) error {
	request, _, err := c.Receive()
	if err != nil {
		return err
	}
	if socket, local := h.sockets.Load(string(request.Head)); local {
		return c.Send(stream.Frame{Head: []byte(socket.(string))})
	}

	dialing, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	remote, err := h.Network.Dial(dialing, string(request.Head))
	if err != nil {
		return c.Send(stream.Frame{Status: 1, Head: []byte(err.Error())})
	}
	defer remote.Close()

	if err := c.Send(stream.Frame{}); err != nil {
		return err
	}
	membership.Splice(ctx, c, remote)
	return nil
}

// Route forwards connections for a node's address to its socket until ctx ends. Remote connections
// come from the listener. The node authenticates its callers itself.
func (h *Hub) Route(ctx context.Context, addr, socket string, remote net.Listener) {
	h.sockets.Store(addr, socket)
	context.AfterFunc(ctx, func() {
		h.sockets.CompareAndDelete(addr, socket)
		remote.Close()
	})

	go func() {
		for {
			c, err := remote.Accept()
			if err != nil {
				return
			}
			go relay(ctx, c, socket)
		}
	}()
}

func relay(ctx context.Context, c net.Conn, socket string) {
	defer c.Close() // tells the caller if the node is unreachable
	if node, err := dialSocket(ctx, socket); err == nil {
		membership.Splice(ctx, c, node)
	}
}

// Dial connects to a node in a child or on another machine: see rpc.Options.Dial.
func (h *Hub) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if socket, local := h.sockets.Load(addr); local {
		return dialSocket(ctx, socket.(string))
	}
	return h.Network.Dial(ctx, addr)
}
