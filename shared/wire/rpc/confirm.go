package rpc

import (
	"errors"
	"time"

	"github.com/nats-io/nats.go"
)

// confirmPause is the time between two looks at a connection that is being made anew.
const confirmPause = 20 * time.Millisecond

// Confirm returns nil once a server knows of all subscriptions of nc. If the connection is
// replaced meanwhile, the client library tells the next server, and Confirm waits for that
// server instead: a process does not fail to start because a NATS server went away.
func Confirm(nc *nats.Conn, within time.Duration) error {
	err := nats.ErrTimeout
	for end := time.Now().Add(within); time.Now().Before(end); time.Sleep(confirmPause) {
		if nc.IsClosed() {
			return nats.ErrConnectionClosed
		}
		if !nc.IsConnected() {
			continue
		}
		// The library reports a connection that is replaced as closed.
		if err = nc.FlushTimeout(max(time.Until(end), confirmPause)); !errors.Is(err, nats.ErrConnectionClosed) {
			return err
		}
	}
	return err
}
