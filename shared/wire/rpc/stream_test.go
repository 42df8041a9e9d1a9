package rpc_test

import (
	"context"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// TestWaysReportsTransports checks that Ways reports how each node is reached, with the reason for a fallback to
// NATS.
func TestWaysReportsTransports(t *testing.T) {
	s := rpctest.NATS(t)
	client := rpctest.Connect(t, s, rpc.Options{})
	open := rpctest.Connect(t, s, rpc.Options{})
	shut := rpctest.Connect(t, s, rpc.Options{})
	if err := open.Open(t.Context(), rpc.Inlet{Listen: "127.0.0.1:0"}); err != nil {
		t.Fatal(err)
	}

	subject := func(n object.NodeID) string { return rpc.NodeSubject("test", "op", n) }
	for _, n := range []*rpc.Conn{open, shut} {
		if _, err := n.Handle(subject(n.Node()), func(_ context.Context, m rpc.Message) (rpc.Message, error) { return m, nil }); err != nil {
			t.Fatal(err)
		}
	}

	for _, n := range []*rpc.Conn{open, shut} {
		to := rpc.Target{Subject: subject(n.Node()), Nodes: []object.NodeID{n.Node()}, Bulk: time.Minute}
		client.Settle(within(t, 20*time.Second), to)
		if m, err := client.Call(t.Context(), to, rpc.Message{Payload: []byte("x")}); err != nil || string(m.Payload) != "x" {
			t.Errorf("got %q, %v; want the payload x", m.Payload, err)
		}
	}

	for _, w := range client.Ways() {
		if (w.Why == "") != (w.To == open.Node()) {
			t.Errorf("got %+v, want a reason for every node but the open one", w)
		}
	}
}
