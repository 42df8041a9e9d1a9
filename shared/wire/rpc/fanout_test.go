package rpc_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
	"hangar.example/hangar.git/shared/wire/span"
)

// threeNodes returns a target of which two nodes are enough, including the first.
func threeNodes(t *testing.T, serve func(ctx context.Context, node int) error) (*rpc.Conn, rpc.Target) {
	t.Helper()
	nats := rpctest.NATS(t)
	to := rpc.Target{Subject: "hangar.test.p.op.7", Enough: 2}
	for node := range 3 {
		srv := rpctest.Connect(t, nats, rpc.Options{})
		require.NoError(t, srv.Open(t.Context(), rpc.Inlet{Listen: "127.0.0.1:0"}))
		require.Value(srv.Handle(to.Subject, func(ctx context.Context, m rpc.Message) (rpc.Message, error) {
			if len(m.Head) == 0 { // sent by Widen
				return m, nil
			}
			return m, serve(ctx, node)
		}))(t)
		to.Nodes, to.Doors = append(to.Nodes, srv.Node()), append(to.Doors, to.Subject)
	}
	to.Needed = to.Nodes[0]

	client := rpctest.Connect(t, nats, rpc.Options{})
	client.Widen(within(t, 10*time.Second), to)
	return client, to
}

// gatherGood returns the first nodes that answer without an error.
func gatherGood(t *testing.T, client *rpc.Conn, to rpc.Target, count int) (good []object.NodeID) {
	t.Helper()
	require.NoError(t, client.Gather(within(t, 10*time.Second), to, rpc.Message{Head: []byte("h")}, func(a rpc.Answer) bool {
		if a.Err == nil {
			good = append(good, a.From)
		}
		return len(good) == count
	}))
	if len(good) != count {
		t.Fatalf("good answers: got %d, want %d", len(good), count)
	}
	return good
}

func TestRequestSparesTheNodesThatItDoesNotNeed(t *testing.T) {
	var served [3]atomic.Int64
	client, to := threeNodes(t, func(_ context.Context, node int) error {
		served[node].Add(1)
		return nil
	})
	client.NeverHedge()

	const requests = 50
	for range requests {
		gatherGood(t, client, to, 2)
	}
	if needed, a, b := served[0].Load(), served[1].Load(), served[2].Load(); needed != requests || a+b != requests || a == 0 || b == 0 {
		t.Errorf("the nodes served %d, %d and %d requests, want %d at the first, and as many shared by the others", needed, a, b, requests)
	}
}

func TestSpareNodeIsAskedIfTheFirstAnswersDoNotSuffice(t *testing.T) {
	client, to := threeNodes(t, func(context.Context, int) error { return nil })
	gatherGood(t, client, to, 3)
}

func TestSpareNodeReplacesAnother(t *testing.T) {
	for name, trouble := range map[string]func(context.Context) error{
		"failed": func(context.Context) error { return fault.New(fault.Corrupt, "test") },
		"hung": func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		},
	} {
		t.Run(name, func(t *testing.T) {
			client, to := threeNodes(t, func(ctx context.Context, node int) error {
				if node == 0 {
					return trouble(ctx)
				}
				return nil
			})
			if good := gatherGood(t, client, to, 2); slices.Contains(good, to.Needed) {
				t.Errorf("got a good answer from the node in trouble: %v", good)
			}
		})
	}
}

func TestTimingCountsOnlyTheNodesThatWereAsked(t *testing.T) {
	client, to := threeNodes(t, func(context.Context, int) error { return nil })
	client.NeverHedge()

	timing := span.WithTiming(within(t, 10*time.Second))
	answers := 0
	require.NoError(t, client.Gather(timing, to, rpc.Message{Head: []byte("h")}, func(rpc.Answer) bool {
		answers++
		return answers == to.Enough
	}))
	if _, nodes := timing.Nodes(); len(nodes) != to.Enough {
		t.Errorf("nodes in the timing: got %d, want %d", len(nodes), to.Enough)
	}
}
