package rpc_test

import (
	"context"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// past is an rpc.Caller that uses direct connections wherever possible. The function `aim` prepares
// each target for direct connections.
type past struct {
	*rpc.Conn
	aim func(ctx context.Context, c *rpc.Conn, t rpc.Target) rpc.Target
}

func (p past) target(t rpc.Target) rpc.Target {
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel() // the timeout covers nodes that do not exist
	return p.aim(ctx, p.Conn, t)
}

// Gather implements rpc.Caller.
func (p past) Gather(ctx context.Context, t rpc.Target, m rpc.Message, each func(rpc.Answer) bool) error {
	return p.Conn.Gather(ctx, p.target(t), m, each)
}

// Call implements rpc.Caller.
func (p past) Call(ctx context.Context, t rpc.Target, m rpc.Message) (rpc.Message, error) {
	return p.Conn.Call(ctx, p.target(t), m)
}

// TestDirectConnections runs the conformance suite on direct connections, for bulk requests and for small
// requests.
func TestDirectConnections(t *testing.T) {
	for name, aim := range map[string]func(context.Context, *rpc.Conn, rpc.Target) rpc.Target{
		"streams": func(ctx context.Context, c *rpc.Conn, t rpc.Target) rpc.Target {
			if len(t.Nodes) == 1 {
				t.Bulk = time.Minute
				c.Settle(ctx, t)
			}
			return t
		},
		"small": func(ctx context.Context, c *rpc.Conn, t rpc.Target) rpc.Target {
			for range t.Nodes {
				t.Doors = append(t.Doors, t.Subject)
			}
			c.Widen(ctx, t)
			return t
		},
	} {
		t.Run(name, func(t *testing.T) {
			rpctest.Run(t, func(t *testing.T, o rpc.Options) rpctest.Pair {
				p := rpctest.Connected(t, rpctest.NATS(t), nil, o)
				for _, srv := range p.Servers {
					if err := srv.(*rpc.Conn).Open(t.Context(), rpc.Inlet{Listen: "127.0.0.1:0"}); err != nil {
						t.Fatal(err)
					}
				}
				p.Client = past{p.Client.(*rpc.Conn), aim}
				return p
			})
		})
	}
}
