package rpc

import (
	"context"
	"time"

	"hangar.example/hangar.git/internal/test/require"
)

// Widen waits until c has a multiplexed direct connection to each node of t, or ctx ends.
func (c *Conn) Widen(ctx context.Context, t Target) {
	for i, node := range t.Nodes {
		_ = require.Poll(ctx, func() error { // fails only when ctx ends
			return require.That(c.outletFor(node, t.Doors[i], forPipeline).pipeline() != nil, "no connection")
		}, require.Every(time.Millisecond))
	}
}
