package bridge

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

// echoNetwork has a NATS server and one other machine, which both return their input.
type echoNetwork struct{}

func (echoNetwork) InProcessConn() (net.Conn, error) {
	near, far := net.Pipe()
	go io.Copy(far, far)
	return near, nil
}

func (n echoNetwork) Dial(_ context.Context, addr string) (net.Conn, error) {
	if addr != "machine:node" {
		return nil, errors.New("unreachable")
	}
	return n.InProcessConn()
}

func wantEcho(t *testing.T, c net.Conn) {
	t.Helper()
	defer c.Close()
	require.Value(io.WriteString(c, "ping"))(t)
	if got, err := io.ReadAll(io.LimitReader(c, 4)); string(got) != "ping" {
		t.Errorf("got %q, %v, want ping", got, err)
	}
}

func TestOnlyItsTicketAdmitsAChild(t *testing.T) {
	hub := &Hub{Network: echoNetwork{}, Log: slog.New(slog.DiscardHandler)}
	ticket := require.Value(hub.Admit(t.Context(), nil))(t)
	wantEcho(t, require.Value(ticket.InProcessConn())(t))

	remote := require.Value(ticket.Dial(t.Context(), "machine:node"))(t)
	wantEcho(t, remote)
	if _, local := remote.(*net.UnixConn); local {
		t.Error("got a local socket for another machine, want a connection that is not trusted as one")
	}
	if _, err := ticket.Dial(t.Context(), "other:node"); err == nil || err.Error() != "unreachable" {
		t.Errorf("got %v, want the network's error", err)
	}

	other := require.Value(hub.Admit(t.Context(), nil))(t)
	other.NATS.Addrs = ticket.NATS.Addrs
	ticket.NATS.Secret = other.NATS.Secret
	for _, wrong := range []Ticket{ticket, other} {
		if _, err := wrong.InProcessConn(); err == nil {
			t.Error("got a connection with a wrong ticket, want a refusal")
		}
	}
}
