package bridge

import (
	"context"
	"errors"
	"net"
	"time"

	"hangar.example/hangar.git/shared/wire/rpc/stream"
)

// Ticket is a child's secret access to a Hub.
type Ticket struct{ NATS, Nodes, Control stream.Invitation }

func open(ctx context.Context, v stream.Invitation) (*stream.Conn, error) {
	return stream.Dial(ctx, v, time.Now(), dialSocket)
}

// InProcessConn connects to the server's NATS server: see rpc.Options.InProcess.
func (t Ticket) InProcessConn() (net.Conn, error) {
	c, err := open(context.Background(), t.NATS)
	if err != nil {
		return nil, err
	}
	return c, nil
}

// DialControl returns the connection for control.NewFollower.
func (t Ticket) DialControl(ctx context.Context) (*stream.Conn, error) { return open(ctx, t.Control) }

// Dial is like Hub.Dial. A connection to another machine is no *net.UnixConn, so that its peer is not
// trusted as a local process.
func (t Ticket) Dial(ctx context.Context, addr string) (net.Conn, error) {
	c, err := open(ctx, t.Nodes)
	if err != nil {
		return nil, err
	}

	socket, err := resolve(ctx, c, addr)
	if err == nil && socket == "" {
		return c, nil // nothing is buffered, because a node never speaks first
	}

	c.End()
	if err != nil {
		return nil, err
	}
	return dialSocket(ctx, socket)
}

func resolve(ctx context.Context, c *stream.Conn, addr string) (socket string, err error) {
	defer context.AfterFunc(ctx, c.Abort)()
	if err := c.Send(stream.Frame{Head: []byte(addr)}); err != nil {
		return "", err
	}

	answer, _, err := c.Receive()
	if err == nil && answer.Status != 0 {
		return "", errors.New(string(answer.Head))
	}
	return string(answer.Head), err
}
