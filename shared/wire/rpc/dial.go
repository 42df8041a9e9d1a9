package rpc

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
)

const (
	// writeStallTimeout is how long a write may make no progress before the NATS server counts as
	// hung and the connection as lost. A stalled write blocks all senders on the connection.
	writeStallTimeout = 2 * time.Second
	// writeChunkBytes is small enough to be written within writeStallTimeout even on a slow link.
	writeChunkBytes = 64 << 10
)

const (
	// lookupTimeout lets a resolver ask its second name server, which it does after five seconds.
	lookupTimeout = 6 * time.Second
	// lockedDialWait is how long a reconnection attempt may hold the lock of the NATS connection.
	lockedDialWait = 100 * time.Millisecond
	// dialPoll is the interval at which nats.go asks for the result of a slower attempt.
	dialPoll = 10 * time.Millisecond
)

var errDialPending = errors.New("the connection attempt is still running")

// dialer connects to NATS servers.
//
// nats.go dials under the lock that all its methods take. With a silent name server or host, every
// publish, unsubscribe and close would wait for a timeout. So a slow reconnection continues in the
// background, and nats.go polls for its result.
type dialer struct {
	ctx  context.Context                                          // ends when the Conn closes
	dial func(ctx context.Context, addr string) (net.Conn, error) // Options.Dial
	// established is set after the first connection. Before it, nobody waits for the lock.
	established atomic.Bool
	pending     *dialAttempt // guarded by the lock of the NATS connection
	running     sync.WaitGroup
}

type dialAttempt struct {
	address string
	cancel  context.CancelFunc
	// done is unbuffered. A receive takes over conn and err.
	done chan struct{}
	conn net.Conn
	err  error
}

// Dial implements nats.CustomDialer.
func (d *dialer) Dial(_, address string) (net.Conn, error) {
	if !d.established.Load() {
		return d.connect(d.ctx, address)
	}

	wait := time.Millisecond
	if d.pending == nil || d.pending.address != address {
		d.start(address)
		wait = lockedDialWait
	}

	attempt := d.pending
	select {
	case <-attempt.done:
		d.pending = nil
		return attempt.conn, attempt.err
	case <-d.ctx.Done(): // the attempt ends without a result, and Close needs the lock
		return nil, d.ctx.Err()
	case <-time.After(wait):
		return nil, errDialPending
	}
}

// start replaces the pending attempt.
func (d *dialer) start(address string) {
	if d.pending != nil {
		d.pending.cancel()
	}

	ctx, cancel := context.WithCancel(d.ctx)
	attempt := &dialAttempt{address: address, cancel: cancel, done: make(chan struct{})}
	d.pending = attempt
	d.running.Go(func() {
		defer cancel()
		attempt.conn, attempt.err = d.connect(ctx, address)
		select {
		case attempt.done <- struct{}{}:
		case <-ctx.Done():
			if attempt.err == nil {
				attempt.conn.Close()
			}
		}
	})
}

// serverOrder stays with the server of a pending attempt, and otherwise follows h.
func (d *dialer) serverOrder(h *home) nats.Option {
	return nats.ReconnectToServer(func(servers []nats.Server, info nats.ServerInfo) (*nats.Server, time.Duration) {
		for i := range servers {
			if d.pending != nil && servers[i].URL.Host == d.pending.address {
				return &servers[i], dialPoll
			}
		}
		return h.next(servers, info)
	})
}

func (d *dialer) connect(ctx context.Context, address string) (conn net.Conn, err error) {
	if d.dial != nil {
		ctx, cancel := context.WithTimeout(ctx, inviteTimeout)
		defer cancel()
		conn, err = d.dial(ctx, address)
	} else {
		conn, err = resolveAndDial(ctx, address)
	}
	if err != nil {
		return nil, err
	}
	return chunkedConn{conn}, nil
}

// resolveAndDial gives the lookup and each of the host's addresses a timeout of its own.
func resolveAndDial(ctx context.Context, address string) (conn net.Conn, err error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}

	ips := []string{""} // an empty host is the local system
	if host != "" {
		lookup, cancel := context.WithTimeout(ctx, lookupTimeout)
		defer cancel()
		ips, err = net.DefaultResolver.LookupHost(lookup, host)
	}

	for _, ip := range ips {
		conn, err = (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", net.JoinHostPort(ip, port))
		if err == nil {
			break
		}
	}
	return conn, err
}

// chunkedConn renews the write deadline for each chunk, so that a large write times out only if it
// stops making progress.
type chunkedConn struct{ net.Conn }

// Write implements net.Conn.
func (c chunkedConn) Write(b []byte) (n int, err error) {
	for {
		if err := c.SetWriteDeadline(time.Now().Add(writeStallTimeout)); err != nil {
			return n, err
		}
		sent, err := c.Conn.Write(b[n:min(len(b), n+writeChunkBytes)])
		n += sent
		if err != nil || n == len(b) {
			return n, err
		}
	}
}
