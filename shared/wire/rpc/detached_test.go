package rpc_test

import (
	"context"
	"testing"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

func TestAQuorumDoesNotWaitForAHungDetachedHandler(t *testing.T) {
	p := rpctest.Connected(t, rpctest.NATS(t), rpc.NewLane(), rpc.Options{Detached: true, QueueBytes: 6})
	resume, late := make(chan struct{}), make(chan string, 1)
	for i, s := range p.Servers {
		_, err := s.Handle("write", func(ctx context.Context, m rpc.Message) (rpc.Message, error) {
			if i == 0 {
				<-resume
				if ctx.Err() != nil {
					t.Error("the slow replica's write was cancelled")
				}
				late <- string(m.Payload)
			}
			return rpc.Message{}, nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}

	m, answers := rpc.Message{Payload: []byte("first")}, 0
	err := p.Client.Gather(t.Context(), rpc.Target{Subject: "write", Nodes: p.Nodes}, m, func(rpc.Answer) bool { answers++; return answers == 2 })
	if err != nil {
		t.Error(err)
	}

	copy(m.Payload, "reuse")
	if _, err := p.Client.Call(t.Context(), rpc.Target{Subject: "write", Nodes: p.Nodes[:1]}, m); !fault.Is(err, fault.Unavailable) {
		t.Errorf("a request beyond the hung node's memory limit: %v", err)
	}

	close(resume)
	if got := <-late; got != "first" {
		t.Errorf("the resumed handler reads %q", got)
	}
}
