package rpc_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// TestANewConnectionIsProgress checks that opening a connection calls the progress callback
// Target.Moves. Without that call, a caller would count the handshake as a stall, and send the
// request to a second node.
func TestANewConnectionIsProgress(t *testing.T) {
	t.Parallel()
	s := rpctest.NATS(t)
	client := rpctest.Connect(t, s, rpc.Options{})
	server := rpctest.Connect(t, s, rpc.Options{})
	if err := server.Open(t.Context(), rpc.Inlet{Listen: "127.0.0.1:0", Afar: true}); err != nil {
		t.Fatal(err)
	}

	var moves atomic.Int64
	to := rpc.Target{
		Subject: "hangar.test.n.op", Nodes: []object.NodeID{server.Node()},
		Bulk: time.Minute, Silence: time.Minute, Direct: time.Minute, Moves: func() { moves.Add(1) },
	}

	handle := func(_ context.Context, m rpc.Message) (rpc.Message, error) {
		if moves.Swap(0) == 0 {
			t.Errorf("no progress was reported before the %s request arrived", m.Head)
		}
		if string(m.Head) == "first" { // keep this connection busy, so that the next request opens a new connection
			return client.Call(t.Context(), to, rpc.Message{Head: []byte("second")})
		}
		return rpc.Message{}, nil
	}

	if _, err := server.Handle(to.Subject, handle); err != nil {
		t.Fatal(err)
	}
	if _, err := client.Call(t.Context(), to, rpc.Message{Head: []byte("first")}); err != nil {
		t.Error(err)
	}
}
