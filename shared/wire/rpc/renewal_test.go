package rpc

import (
	"context"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/natsd"
)

// TestRouteIsRenewedBeforeUse checks that the first request after a long idle period renews the
// expired credential for direct connections, instead of failing and falling back to NATS.
func TestRouteIsRenewedBeforeUse(t *testing.T) {
	broker, err := natsd.Start(natsd.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(broker.Shutdown)

	var conns [2]*Conn
	for i := range conns {
		if conns[i], err = Connect(t.Context(), Options{InProcess: broker.InProcess(), Node: object.NewNodeID()}); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(conns[i].Close)
	}

	caller, node := conns[0], conns[1]
	if err := node.Open(t.Context(), Inlet{Listen: "127.0.0.1:0"}); err != nil {
		t.Fatal(err)
	}

	to := Target{Subject: NodeSubject("test", "op", node.Node()), Nodes: []object.NodeID{node.Node()}, Bulk: time.Minute, Direct: time.Minute}
	if _, err := node.Handle(to.Subject, func(context.Context, Message) (Message, error) { return Message{}, nil }); err != nil {
		t.Fatal(err)
	}

	for _, when := range []string{"at first", "after a rest"} {
		if _, err := caller.Call(t.Context(), to, Message{Head: []byte("x")}); err != nil {
			t.Fatalf("%s: %v", when, err)
		}
		o := caller.bulkOutlet(to)
		o.closeIdle()
		o.mu.Lock()
		ended := *o.invitation
		ended.ID = make([]byte, len(ended.ID)) // an id that the node does not know
		o.invitation, o.invitedAt, o.nextRefresh = &ended, o.invitedAt.Add(-time.Hour), o.nextRefresh.Add(-time.Hour)
		o.mu.Unlock()
	}
}
