package target

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
)

// session is a broker connection that carries one message at a time, so that each acknowledgement
// or error can be attributed to its message.
type session interface {
	// send returns nil once the broker has acknowledged the message. Closing the session unblocks a
	// call of send.
	send(ctx context.Context, m Message) error
	// close may be called more than once, and concurrently with send. close does not wait for the
	// broker.
	close()
}

// pool is a Target with a pool of broker connections (sessions), whose number is limited by AtOnce.
// A failed session is never reused, so that no client library reconnects or resends messages on its
// own.
type pool struct {
	connect func(context.Context) (session, error)
	// onlyEvents means that the broker's storage format can hold only bucket events, not audit
	// entries.
	onlyEvents bool
	// busy is a semaphore with one element for each message in flight.
	busy chan struct{}

	mu   sync.Mutex
	idle []session // guarded by mu
}

func newPool(connect func(context.Context) (session, error)) *pool {
	return &pool{connect: connect, busy: make(chan struct{}, AtOnce)}
}

var errTimeout = fmt.Errorf("the broker has not answered within %v", sendTimeout)

// Send implements Target.
func (p *pool) Send(ctx context.Context, m Message) error {
	ctx, cancel := context.WithTimeoutCause(ctx, sendTimeout, errTimeout)
	defer cancel()

	select {
	case p.busy <- struct{}{}:
		defer func() { <-p.busy }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}

	// The broker may have closed an idle session, so a send that fails on an idle session is retried
	// on a new session.
	if s := p.takeIdle(); s != nil {
		if err := p.use(ctx, s, m); err == nil || ctx.Err() != nil {
			return err
		}
	}

	connecting, connected := context.WithTimeout(ctx, connectTimeout)
	defer connected()

	s, err := p.connect(connecting)
	if err != nil {
		return err
	}
	return p.use(ctx, s, m)
}

// takeIdle removes an idle session from the pool and returns it, or nil if there is none.
func (p *pool) takeIdle() (s session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.idle); n > 0 {
		s, p.idle = p.idle[n-1], p.idle[:n-1]
	}
	return s
}

// use sends a message on a session. It returns the session to the pool on success, and closes the
// session on failure.
func (p *pool) use(ctx context.Context, s session, m Message) error {
	stop := context.AfterFunc(ctx, s.close)
	err := s.send(ctx, m)
	if stop() && err == nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.idle = append(p.idle, s)
		return nil
	}
	s.close()
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// Close implements Target.
func (p *pool) Close() {
	for s := p.takeIdle(); s != nil; s = p.takeIdle() {
		s.close()
	}
}

// handshake connects to a broker and calls the callback to set up a session. It closes the
// connection if the callback fails or ctx is cancelled first.
func handshake(ctx context.Context, a *address, host string, hello func(net.Conn) (session, error)) (session, error) {
	conn, err := a.dial(ctx, "tcp", host)
	if err != nil {
		return nil, err
	}

	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	s, err := hello(conn)
	if !stop() {
		err = errors.New("the broker accepts connections and does not answer")
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return s, nil
}
