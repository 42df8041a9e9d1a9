package rpc_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/freeport"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// TestSmallRequestsBypassNATS checks that small requests are answered while NATS is down. The
// requests must use NATS again once the node is replaced by a node without a listener for direct
// connections.
func TestSmallRequestsBypassNATS(t *testing.T) {
	nats := rpctest.NATS(t)
	const subject = "hangar.test.p.op.7"
	echo := func(_ context.Context, m rpc.Message) (rpc.Message, error) { return m, nil }
	client := rpctest.Connect(t, nats, rpc.Options{})
	to := rpc.Target{Subject: subject}
	var servers []*rpc.Conn
	for range 3 {
		srv := rpctest.Connect(t, nats, rpc.Options{})
		if err := srv.Open(t.Context(), rpc.Inlet{Listen: "127.0.0.1:0"}); err != nil {
			t.Fatal(err)
		}
		if _, err := srv.Handle(subject, echo); err != nil {
			t.Fatal(err)
		}
		servers = append(servers, srv)
		to.Nodes, to.Doors = append(to.Nodes, srv.Node()), append(to.Doors, subject)
	}
	ask := func(to rpc.Target) {
		t.Helper()
		heard := map[object.NodeID]bool{}
		err := client.Gather(within(t, 10*time.Second), to, rpc.Message{Head: []byte("h"), Payload: []byte("p")}, func(a rpc.Answer) bool {
			heard[a.From] = a.Err == nil && string(a.Head)+string(a.Payload) == "hp"
			return false
		})
		for _, n := range to.Nodes {
			if err != nil || !heard[n] {
				t.Errorf("node %s: %v, %t", n, err, heard[n])
			}
		}
	}
	client.Widen(within(t, 10*time.Second), to)
	one := rpc.Target{Subject: subject, Nodes: to.Nodes[:1], Doors: to.Doors[:1]}
	ask(to)
	ask(one)

	servers[0].Close()
	again := rpctest.Connect(t, nats, rpc.Options{Node: to.Nodes[0]})
	if _, err := again.Handle(subject, echo); err != nil {
		t.Fatal(err)
	}
	ask(one)

	nats.Shutdown()
	ask(rpc.Target{Subject: subject, Nodes: to.Nodes[1:], Doors: to.Doors[1:]})
	ask(rpc.Target{Subject: subject, Nodes: to.Nodes[1:2], Doors: to.Doors[1:2]})
}

func TestClosedIdleConnectionIsNoFallback(t *testing.T) {
	nats := rpctest.NATS(t)
	const subject = "hangar.test.p.op.7"
	echo := func(_ context.Context, m rpc.Message) (rpc.Message, error) { return m, nil }
	client := rpctest.Connect(t, nats, rpc.Options{})
	srv := rpctest.Connect(t, nats, rpc.Options{})
	require.NoError(t, srv.Open(t.Context(), rpc.Inlet{Listen: require.Value(freeport.Addr(t.Context()))(t)}))
	require.Value(srv.Handle(subject, echo))(t)

	to := rpc.Target{Subject: subject, Nodes: []object.NodeID{srv.Node()}, Doors: []string{subject}}
	client.Widen(within(t, 10*time.Second), to)
	direct := []rpc.Way{{To: srv.Node()}}
	require.Until(t, "the connection is open", func() bool { return slices.Equal(client.Ways(), direct) })

	srv.Close()
	require.Until(t, "the connection is closed", func() bool { return !slices.Equal(client.Ways(), direct) })
	if ways := client.Ways(); len(ways) != 0 {
		t.Errorf("before the next request: got %+v, want no entry", ways)
	}

	withoutListener := rpctest.Connect(t, nats, rpc.Options{Node: srv.Node()})
	require.Value(withoutListener.Handle(subject, echo))(t)
	require.Value(client.Call(within(t, 10*time.Second), to, rpc.Message{Head: []byte("h")}))(t)
	require.Until(t, "the failed reconnection is reported", func() bool {
		ways := client.Ways()
		return len(ways) == 1 && ways[0].Why != ""
	})
}

// behindLine starts an echo node, and a client that connects to it directly through a
// fault-injecting proxy.
func behindLine(t *testing.T) (client *rpc.Conn, to rpc.Target, line *rpctest.Line) {
	t.Helper()
	nats := rpctest.NATS(t)
	client = rpctest.Connect(t, nats, rpc.Options{})
	srv := rpctest.Connect(t, nats, rpc.Options{})
	at, err := freeport.Addr(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	line = rpctest.NewLine(t, at)
	if err := srv.Open(t.Context(), rpc.Inlet{Listen: at, Announce: line.Addr(), Afar: true}); err != nil {
		t.Fatal(err)
	}

	const subject = "hangar.test.p.op.7"
	if _, err := srv.Handle(subject, func(_ context.Context, m rpc.Message) (rpc.Message, error) { return m, nil }); err != nil {
		t.Fatal(err)
	}

	to = rpc.Target{Subject: subject, Nodes: []object.NodeID{srv.Node()}, Doors: []string{subject}}
	client.Widen(within(t, 10*time.Second), to)
	return client, to, line
}

// TestSmallRequestsOnFaultyLinks checks that each request gets its own answer, although the proxy
// injects faults.
func TestSmallRequestsOnFaultyLinks(t *testing.T) {
	for name, spoil := range map[string]func(l *rpctest.Line){
		"cut":     func(l *rpctest.Line) { l.Cut.Store(20_000) },
		"damaged": func(l *rpctest.Line) { l.Damage.Store(30_000) },
	} {
		t.Run(name, func(t *testing.T) {
			client, to, line := behindLine(t)
			before := line.Passed()
			spoil(line)
			var callers sync.WaitGroup
			for i := range 8 {
				callers.Go(func() {
					for j := range 200 {
						want := fmt.Sprintf("%d of caller %d", j, i)
						m := rpc.Message{Head: []byte(want), Payload: make([]byte, 500)}
						a, err := client.Call(within(t, 30*time.Second), to, m)
						if err != nil || string(a.Head) != want || len(a.Payload) != 500 {
							t.Errorf("%s: %q and %d bytes, %v", want, a.Head, len(a.Payload), err)
						}
					}
				})
			}
			callers.Wait()
			if line.Passed()-before < 50_000 {
				t.Errorf("the line was hardly used: %d bytes", line.Passed()-before)
			}
		})
	}
}

// TestSmallRequestsAvoidAHungLink checks that requests soon fall back to NATS if the direct
// connection hangs.
func TestSmallRequestsAvoidAHungLink(t *testing.T) {
	client, to, line := behindLine(t)
	line.Rate.Store(1)
	ask := func(patience time.Duration) error {
		_, err := client.Call(within(t, patience), to, rpc.Message{Head: make([]byte, 100)})
		return err
	}
	for deadline := time.Now().Add(30 * time.Second); ask(300*time.Millisecond) != nil; {
		if time.Now().After(deadline) {
			t.Fatal("requests still wait for the line")
		}
	}
}
