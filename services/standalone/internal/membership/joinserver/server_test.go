package joinserver

import (
	"context"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone/internal/broker"
	"hangar.example/hangar.git/services/standalone/internal/membership/machines"
	"hangar.example/hangar.git/services/standalone/internal/secrets"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/wire/rpc"
)

var quiet = slog.New(slog.DiscardHandler)

// newServer starts a NATS server with the users of a cluster, and its join server.
func newServer(t *testing.T) *Server {
	dir := t.TempDir()
	require.NoError(t, secrets.Make(secrets.Options{Dir: dir, Owner: -1}))
	s, err := natsd.Start(natsd.Options{Dir: t.TempDir(), UsersFile: filepath.Join(dir, "nats", "users.conf"), Account: broker.ServicesAccount, Logger: quiet})
	require.NoError(t, err)
	t.Cleanup(s.Shutdown)

	o := machines.Options{Dir: filepath.Join(t.TempDir(), "door"), Listen: "127.0.0.1:0", Name: "nats-1", Log: quiet}
	started, ended := make(chan *Server, 1), make(chan error, 1)
	go func() {
		ended <- lifecycle.Run(t.Context(), func(g *lifecycle.Group) error {
			js, err := Start(g, s, object.NewNodeID(), o)
			started <- js
			return err
		})
	}()
	t.Cleanup(func() { require.NoError(t, <-ended) })
	return <-started
}

// join adds a machine to the cluster through the join server, for the given services.
func join(t *testing.T, js *Server, services ...string) *machines.Network {
	line, err := js.Invite(t.Context(), nodeapi.InviteOrder{Cluster: "the cluster"})
	require.NoError(t, err)
	o := machines.Options{Dir: t.TempDir(), Name: "guest", Log: quiet}
	require.NoError(t, machines.Join(t.Context(), o, machines.Request{Line: line, Part: machines.Part{Services: services}}, func(string) {}, func(machines.Access) error { return nil }))
	n, err := machines.Open(o)
	require.NoError(t, err)
	require.NoError(t, n.Start(t.Context()))
	return n
}

func connect(ctx context.Context, n *machines.Network, service string) (*rpc.Conn, error) {
	o := rpc.Options{Node: object.NewNodeID(), Logger: quiet}
	ConfigureRPC(n, service, &o)
	return rpc.Connect(ctx, o)
}

// TestAGuestHasTheRightsOfItsServices: a joined machine has only the NATS permissions of the
// services that it joined for, and no admin permissions. A removed machine loses all permissions.
func TestAGuestHasTheRightsOfItsServices(t *testing.T) {
	js := newServer(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	n := join(t, js, machines.Gateway)
	for _, service := range []string{machines.Meta, machines.Blocks, "admin", "control"} {
		if c, err := (natsDialer{n, service}).InProcessConn(); err == nil {
			if _, err := c.Read(make([]byte, 1)); err == nil {
				t.Errorf("a gateway is connected as %s", service)
			}
			c.Close()
		}
	}
	conn, err := connect(ctx, n, machines.Gateway)
	require.NoError(t, err)
	defer conn.Close()
	for subject, allowed := range map[string]bool{"hangar.blocks.all.release": true, listSubject: false, "hangar.nats.n.invite.x": false, "hangar.admin.any.propose": false} {
		require.NoError(t, conn.NATS().Publish(subject, nil))
		require.NoError(t, conn.NATS().FlushWithContext(ctx))
		last := conn.NATS().LastError()
		if refused := last != nil && strings.Contains(last.Error(), subject); refused == allowed {
			t.Errorf("%s: %v", subject, last)
		}
	}
	if err := Propose(ctx, n, []nodeapi.Proposal{{Node: object.NewNodeID(), Service: machines.Meta}}); err == nil || !strings.Contains(err.Error(), "has not joined for") {
		t.Errorf("a gateway proposes a metadata node: %v", err)
	}

	lost := conn.NATS().StatusChanged()
	require.NoError(t, js.LockOut(ctx, n.Self().String()))
	select {
	case <-lost:
	case <-ctx.Done():
		t.Fatal("a guest that is locked out stays connected")
	}
	if err := Probe(ctx, n, machines.Gateway); err == nil {
		t.Error("a guest that is locked out connects again")
	}
}
