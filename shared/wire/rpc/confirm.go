package rpc

import (
	"errors"
	"time"

	"github.com/nats-io/nats.go"
)

// confirmPause is the interval at which Confirm polls a connection that is reconnecting.
const confirmPause = 20 * time.Millisecond

// Confirm returns nil once a NATS server has registered all subscriptions of nc. If nc reconnects
// meanwhile, the client library resubscribes at the next server, and Confirm waits for that server
// instead. A process therefore does not fail to start because one NATS server went down.
func Confirm(nc *nats.Conn, within time.Duration) error {
	err := nats.ErrTimeout
	for end := time.Now().Add(within); time.Now().Before(end); time.Sleep(confirmPause) {
		if nc.IsClosed() {
			return nats.ErrConnectionClosed
		}
		if !nc.IsConnected() {
			continue
		}
		// The NATS client returns ErrConnectionClosed also when it reconnects during the flush.
		if err = nc.FlushTimeout(max(time.Until(end), confirmPause)); !errors.Is(err, nats.ErrConnectionClosed) {
			return err
		}
	}
	return err
}

// awaitSubscriptions waits for NATS to register the subscriptions, and fails only if the connection
// is closed. During an outage they take effect on reconnect, like those made before it. Only the
// first call of an outage waits, so that a starting process can still be stopped promptly.
func (c *Conn) awaitSubscriptions() error {
	if c.unconfirmed.Load() && c.nc.IsReconnecting() {
		return nil
	}
	c.unconfirmed.Store(Confirm(c.nc, c.timeout) != nil)
	if c.nc.IsClosed() {
		return nats.ErrConnectionClosed
	}
	return nil
}
