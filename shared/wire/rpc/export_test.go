package rpc

import (
	"context"
	"time"

	"hangar.example/hangar.git/internal/test/require"
)

// Settle waits until c has decided between a direct connection and NATS for the single node of t,
// or ctx ends.
func (c *Conn) Settle(ctx context.Context, t Target) {
	o := c.bulkOutlet(t)
	_ = require.Poll(ctx, func() error { // fails only when ctx ends
		return require.That(o.usable() || o.knows(), "undecided")
	}, require.Every(time.Millisecond))
}

func (o *outlet) knows() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.fallbackErr != nil && !o.refreshing
}

// NeverHedge makes c wait for the first nodes of a request, however busy the machine is.
func (c *Conn) NeverHedge() { c.hedgeAfter = time.Hour }
