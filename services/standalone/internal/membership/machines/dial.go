package machines

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"
	"weak"

	"hangar.example/hangar.git/internal/tlsbatch"
)

const (
	// headStart is how long only the first address of a machine is dialed, before the other addresses
	// are dialed too.
	headStart = 300 * time.Millisecond
	// dialTimeout bounds the attempt to connect to a machine's addresses.
	dialTimeout = 5 * time.Second
)

// keepAlive detects a dead machine within a minute, and keeps NAT mappings from expiring.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 30 * time.Second, Interval: 10 * time.Second, Count: 3}

// Dial connects to a named service of a machine, which may be the local machine: see Serve.
func (n *Network) Dial(ctx context.Context, to ID, name string) (net.Conn, error) {
	select {
	case <-n.listening:
	default:
		return nil, errUnreachable
	}

	if to == n.self {
		n.mu.Lock()
		serve := n.handlers[name]
		n.mu.Unlock()
		if serve == nil {
			return nil, errUnreachable
		}
		near, far := net.Pipe()
		go serve(context.WithoutCancel(ctx), far) // ends when either end closes the pipe
		return near, nil
	}

	c, _, err := greet(ctx, n.connect, to, hello{Open: name})
	if err != nil {
		return nil, err
	}
	return c, nil
}

// dialer is one way to connect to a machine.
type dialer func(context.Context, ID) (*tls.Conn, error)

// greet dials a machine and sends a hello message. After an error, there is no connection to close.
func greet(ctx context.Context, dial dialer, to ID, h hello) (c *tls.Conn, r reply, err error) {
	if c, err = dial(ctx, to); err == nil {
		r, err = sendHello(ctx, c, h)
	}
	return c, r, err
}

// DialAny is like Dial, but connects to the first of several machines that answers.
func (n *Network) DialAny(ctx context.Context, to []ID, name string) (net.Conn, error) {
	return firstConn(ctx, to, func(ctx context.Context, id ID) (net.Conn, error) { return n.Dial(ctx, id, name) })
}

// firstConn dials all targets at once, returns the first connection and closes the others.
func firstConn[T any, C net.Conn](ctx context.Context, to []T, dial func(context.Context, T) (C, error)) (none C, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	won, failed := make(chan C), make(chan error, len(to))
	for _, target := range to {
		go func() {
			c, err := dial(ctx, target)
			if err != nil {
				failed <- err
				return
			}
			select {
			case won <- c:
			case <-ctx.Done():
				c.Close()
			}
		}()
	}

	var reasons []string
	for range to {
		select {
		case c := <-won:
			return c, nil
		case err := <-failed:
			reasons = append(reasons, strings.ReplaceAll(err.Error(), "\n", "; "))
		case <-ctx.Done():
			return none, ctx.Err()
		}
	}
	slices.Sort(reasons)
	return none, errors.New(strings.Join(reasons, "; "))
}

// connect tries three ways to reach a machine, in this order: dialLinked, through a relaying
// machine, and a direct dial. The direct dial reaches a machine that has just started and has no
// link yet.
func (n *Network) connect(ctx context.Context, to ID) (*tls.Conn, error) {
	before := n.linkTo(to)
	if c, err := n.dialLinked(ctx, to); err == nil {
		return c, nil
	}
	if c := n.dialRelayed(ctx, to); c != nil {
		if n.trackRelayed(to, c, before) {
			return c, nil
		}
		c.Close()
		return n.dialLinked(ctx, to)
	}
	return n.dialDirect(ctx, to)
}

// A connection is relayed while two machines have no link, as just after a start. The relayed
// connection must be closed once the machines have a link. Otherwise the connection would stay in
// use for hours and break when the relaying machine stops, although hangar status reports no
// dependence on the relaying machine.

// trackRelayed records a relayed connection for closeRelayed. The result is false if the machine
// has got a new link while the connection was being dialed. The parameter `before` is the link at
// the start of the dial.
func (n *Network) trackRelayed(to ID, c *tls.Conn, before *link) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if now := n.links[to]; now != nil && now != before {
		return false
	}
	n.relayed[to] = appendWeak(n.relayed[to], c)
	return true
}

// closeRelayed closes the relayed connections to a machine that has a new link. The users of the
// closed connections then dial again. The caller holds mu.
func (n *Network) closeRelayed(to ID) {
	for _, p := range n.relayed[to] {
		if c := p.Value(); c != nil {
			go c.NetConn().Close() // may block on the relaying machine
		}
	}
	delete(n.relayed, to)
}

// appendWeak adds a connection to a list, and drops the entries that were garbage collected.
func appendWeak(conns []weak.Pointer[tls.Conn], c *tls.Conn) []weak.Pointer[tls.Conn] {
	return append(slices.DeleteFunc(conns, func(p weak.Pointer[tls.Conn]) bool { return p.Value() == nil }), weak.Make(c))
}

// dialLinked connects to a machine that has a link to the local machine. dialLinked dials directly
// if the last direct dial succeeded, and otherwise asks the remote machine to dial back.
func (n *Network) dialLinked(ctx context.Context, to ID) (*tls.Conn, error) {
	n.mu.Lock()
	_, known := n.lastAddr[to]
	l := n.links[to]
	n.mu.Unlock()
	if l == nil {
		return nil, errUnreachable
	}
	if known {
		if c, err := n.dialDirect(ctx, to); err == nil {
			return c, nil
		}
	}

	l.sendPing(false) // closes the link if the machine is dead, which ends the wait for the dial-back
	if l.outgoing && !known {
		// A machine behind NAT gets no dial-back, so one failed or canceled dial must not end the direct ones.
		return firstConn(ctx, []dialer{n.dialDirect, n.requestDialBack}, func(ctx context.Context, dial dialer) (*tls.Conn, error) { return dial(ctx, to) })
	}
	return n.requestDialBack(ctx, to)
}

// dialRelayed connects through a third machine that has a link to both ends. The result is nil if
// there is no such machine.
func (n *Network) dialRelayed(ctx context.Context, to ID) *tls.Conn {
	n.mu.Lock()
	others := slices.DeleteFunc(slices.Collect(maps.Keys(n.links)), func(id ID) bool { return id == to })
	n.mu.Unlock()
	for _, by := range others {
		c, _, err := greet(ctx, n.dialLinked, by, hello{Relay: &to})
		if err != nil {
			continue
		}
		if far, err := n.handshake(ctx, c, to); err == nil {
			return far
		}
	}
	return nil
}

// dialDirect connects to one of a machine's addresses.
func (n *Network) dialDirect(ctx context.Context, to ID) (*tls.Conn, error) {
	n.mu.Lock()
	s, last := n.state, n.lastAddr[to]
	n.mu.Unlock()

	m := s.member(to)
	if m == nil {
		return nil, errNotMember
	}

	addrs := union(s.addrsOf(m), n.o.Peers)
	if i := slices.Index(addrs, last); i > 0 {
		addrs[0], addrs[i] = addrs[i], addrs[0]
	}

	c, at, err := n.dialAddrs(ctx, to, addrs)
	n.mu.Lock()
	defer n.mu.Unlock()
	if err != nil {
		if !errors.Is(ctx.Err(), context.Canceled) { // losing a race says nothing about the address
			delete(n.lastAddr, to)
		}
		return nil, fmt.Errorf("%s: %w", m.Name, err)
	}
	n.lastAddr[to] = at
	return c, nil
}

// dialAddrs connects to the first address of a machine that answers, and returns that address too.
// The first address in the list is dialed headStart before the other addresses.
func (n *Network) dialAddrs(ctx context.Context, to ID, addrs []string) (*tls.Conn, string, error) {
	if len(addrs) == 0 {
		return nil, "", errUnreachable
	}

	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()

	type result struct {
		c   *tls.Conn
		at  string
		err error
	}

	results := make(chan result, len(addrs))
	attempt := func(addr string) {
		c, err := n.dial(ctx, addr, to)
		results <- result{c, addr, err}
	}
	go attempt(addrs[0])
	rest := addrs[1:]
	later := time.NewTimer(headStart)
	defer later.Stop()

	var failed []error
	for len(failed) < len(addrs) {
		select {
		case <-later.C:
		case r := <-results:
			if r.err == nil {
				left := len(addrs) - len(rest) - len(failed) - 1
				go func() { // closes the connections that lose the race
					for range left {
						if r := <-results; r.err == nil {
							r.c.Close()
						}
					}
				}()
				return r.c, r.at, nil
			}
			failed = append(failed, r.err)
		}

		for _, addr := range rest {
			go attempt(addr)
		}
		rest = nil
	}
	return nil, "", errors.Join(failed...)
}

// errNotMember means that a machine never joined the cluster, or was removed.
var errNotMember = errors.New("that machine is not a member of the cluster")

// dial connects to one address, and verifies the machine there.
func (n *Network) dial(ctx context.Context, addr string, to ID) (*tls.Conn, error) {
	c, err := (&net.Dialer{KeepAliveConfig: keepAlive}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	s, err := n.handshake(ctx, c, to)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", addr, err)
	}
	return s, nil
}

// handshake runs the TLS handshake as the client, and verifies that the peer is the expected
// machine. The connection is closed on failure.
func (n *Network) handshake(ctx context.Context, c net.Conn, to ID) (*tls.Conn, error) {
	s := tls.Client(tlsbatch.Wrap(c), n.tls)
	err := s.HandshakeContext(ctx)
	if err == nil {
		var id ID
		if id, err = peerID(s.ConnectionState()); err == nil && id != to {
			err = errWrongPeer
		}
	}

	if known := n.snapshot(); err == nil && known != nil && known.find(to) != nil && !n.trackConn(to, s) { // a joining machine has no entry for its inviter yet
		err = errNotMember
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return s, nil
}
