package rpc

import (
	"context"
	"errors"
	"time"
)

const (
	// pingInterval is how often the NATS server is pinged. A server that does not answer within
	// pingTimeout counts as hung, and the connection fails over if another server is available.
	pingInterval = 500 * time.Millisecond
	pingTimeout  = 1500 * time.Millisecond
	// resubscribeTime is the time that a busy server may need per subscription after a reconnect,
	// before it answers pings again.
	resubscribeTime = 2 * time.Millisecond
	// failoverGrace is the time allowed after a failover for requests to be retried through the new
	// server and answered.
	failoverGrace = time.Second
)

// monitorServer pings the NATS server until ctx ends, and fails over if the server hangs with its
// connections open, as on a frozen machine. The NATS library's own ping is unsuitable, because its
// timeout is fixed and cannot be extended while a server processes resubscriptions.
func (c *Conn) monitorServer(ctx context.Context) {
	tick := time.NewTicker(pingInterval)
	defer tick.Stop()

	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}

		if !c.nc.IsConnected() || len(c.nc.Servers()) < 2 {
			continue
		}
		joined := c.joined.Load()
		timeout := max(pingTimeout, time.Until(time.Unix(0, joined)))
		pingCtx, cancel := context.WithTimeout(ctx, timeout)
		c.pinged.Store(time.Now().UnixNano())
		err := c.nc.FlushWithContext(pingCtx)
		cancel()
		if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil && joined == c.joined.Load() {
			c.log.Warn("the NATS server does not answer", "url", c.nc.ConnectedUrlRedacted(), "for", timeout)
			c.recordResubscribe()     // the reconnect handler also records this, but too late for Unsettled
			_ = c.nc.ForceReconnect() // fails only once the connection is closed
		}
		c.pinged.Store(0)
	}
}

// Unsettled reports whether the connection is about to fail over to another NATS server, or has
// just done so.
func (c *Conn) Unsettled() bool {
	if len(c.nc.Servers()) < 2 {
		return false
	}
	pinged := c.pinged.Load()
	return !c.nc.IsConnected() || pinged != 0 && time.Since(time.Unix(0, pinged)) > pingInterval/2 ||
		time.Since(time.Unix(0, c.joined.Load())) < failoverGrace
}

// recordResubscribe records when the server should have processed all subscriptions after a
// reconnect.
func (c *Conn) recordResubscribe() {
	c.mu.RLock()
	defer c.mu.RUnlock()
	c.joined.Store(time.Now().Add(time.Duration(len(c.endpoints)) * resubscribeTime).UnixNano())
}
