package rpc

import (
	"context"
	"errors"
	"time"
)

const (
	// watchEvery is how often the server is asked for a sign of life. One that gives none
	// for silentFor stands still, and the connection goes to another if there is one.
	watchEvery = 500 * time.Millisecond
	silentFor  = 1500 * time.Millisecond
	// joinTime is what a busy server may need for each subject that comes back with a
	// connection, before it has time for anything else.
	joinTime = 2 * time.Millisecond
	// settles is the time in which requests are repeated through a new server, and answered.
	settles = time.Second
)

// watch leaves a server that stands still with its connections open, as a frozen machine
// does, until ctx ends. The client library has one patience for all servers and moments.
func (c *Conn) watch(ctx context.Context) {
	tick := time.NewTicker(watchEvery)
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
		patience := max(silentFor, time.Until(time.Unix(0, joined)))
		asking, cancel := context.WithTimeout(ctx, patience)
		c.pinged.Store(time.Now().UnixNano())
		err := c.nc.FlushWithContext(asking)
		cancel()
		if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil && joined == c.joined.Load() {
			c.log.Warn("the NATS server does not answer", "url", c.nc.ConnectedUrlRedacted(), "for", patience)
			c.join()                  // the handler of the reconnection does so too, a moment late for Unsettled
			_ = c.nc.ForceReconnect() // fails only once the connection is closed
		}
		c.pinged.Store(0)
	}
}

// Unsettled reports whether the connection is about to go to another NATS server, or has just done so.
func (c *Conn) Unsettled() bool {
	if len(c.nc.Servers()) < 2 {
		return false
	}
	pinged := c.pinged.Load()
	return !c.nc.IsConnected() || pinged != 0 && time.Since(time.Unix(0, pinged)) > watchEvery/2 ||
		time.Since(time.Unix(0, c.joined.Load())) < settles
}

// join notes that the server has been told of all subjects at once.
func (c *Conn) join() {
	c.mu.RLock()
	defer c.mu.RUnlock()
	c.joined.Store(time.Now().Add(time.Duration(len(c.endpoints)) * joinTime).UnixNano())
}
