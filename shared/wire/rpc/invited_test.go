package rpc

import (
	"context"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/natsd"
)

// TestNoBlockFollowsAnUnansweredInvitation checks that a block is not sent over NATS to a node that
// hangs.
func TestNoBlockFollowsAnUnansweredInvitation(t *testing.T) {
	broker, err := natsd.Start(natsd.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(broker.Shutdown)

	c, err := Connect(t.Context(), Options{InProcess: broker.InProcess(), Node: object.NewNodeID()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)

	node := object.NewNodeID()
	to := Target{Subject: NodeSubject("test", "op", node), Nodes: []object.NodeID{node}, Bulk: time.Minute, Silence: time.Minute}
	hung, err := c.nc.SubscribeSync(to.Subject)
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), 2*firstWait)
	defer cancel()

	if _, err := c.Call(ctx, to, Message{Payload: make([]byte, 1<<20)}); err == nil {
		t.Error("an answer of a node that hangs")
	}
	if err := c.nc.Publish(to.Subject, []byte("end")); err != nil {
		t.Fatal(err)
	}

	for m := new(nats.Msg); string(m.Data) != "end"; {
		if m, err = hung.NextMsg(time.Minute); err != nil {
			t.Fatal(err)
		}
		if len(m.Data) >= largePayloadBytes {
			t.Errorf("%d bytes went over NATS", len(m.Data))
		}
	}
}
