package stream

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"sync"
	"time"
)

const (
	// invitationLifetime is how long an Invitation and its connections are valid. Callers renew an
	// Invitation over NATS before it expires. A caller that has lost its NATS permission therefore
	// loses access within invitationLifetime.
	invitationLifetime = 5 * time.Minute
	// maxHandshakes limits unauthenticated connections, and maxConns limits all connections.
	maxHandshakes, maxConns = 64, 4096
)

// Listener accepts connections from callers that hold an Invitation issued by that Listener.
type Listener struct {
	net   net.Listener
	local net.Listener // Unix socket for processes on the same machine; may be nil
	tls   *tls.Config  // nil without TLS
	addrs []string

	mu         sync.Mutex
	invitees   map[string]*invitee // by invitation id; guarded by mu
	open       map[net.Conn]struct{}
	closed     bool // guarded by mu
	handshakes chan struct{}
	running    sync.WaitGroup
}

// invitee is the listener's state for one issued Invitation.
type invitee struct {
	secret []byte
	until  time.Time
	serve  func(*Conn)
}

// Listen listens on addr. Each Invitation carries the addresses in the parameter `announce`, or the
// listener's own addresses if that list is empty. If the flag `encrypt` is set, TCP connections
// must use TLS, unless addr is a loopback address. If the flag `local` is set, processes on the
// same machine can use a Unix socket.
func Listen(ctx context.Context, addr string, announce []string, encrypt, local bool) (*Listener, error) {
	ln, err := new(net.ListenConfig).Listen(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}

	l := newListener(ln, announce)
	at, ok := ln.Addr().(*net.TCPAddr)
	if !ok {
		ln.Close()
		return nil, fmt.Errorf("%s is not a TCP address", addr)
	}
	if len(l.addrs) == 0 {
		if l.addrs, err = reachableAddrs(at); err != nil {
			ln.Close()
			return nil, err
		}
	}

	if encrypt && !at.IP.IsLoopback() {
		if l.tls, err = ephemeralTLSConfig(); err != nil {
			ln.Close()
			return nil, err
		}
	}
	l.start(ctx, local)
	return l, nil
}

// ListenOn is like Listen, but accepts connections from ln, which is responsible for encryption.
// Callers need a dial function (a Way) that understands the announced addresses. If ln is a Unix
// socket, files are sent through it, so that a hung disk cannot block the caller.
func ListenOn(ctx context.Context, ln net.Listener, announce []string, local bool) *Listener {
	l := newListener(ln, announce)
	l.start(ctx, local)
	return l
}

func newListener(ln net.Listener, announce []string) *Listener {
	return &Listener{net: ln, addrs: announce, invitees: make(map[string]*invitee), open: make(map[net.Conn]struct{}),
		handshakes: make(chan struct{}, maxHandshakes)}
}

func (l *Listener) start(ctx context.Context, local bool) {
	l.running.Go(func() { l.accept(l.net) })
	if local {
		l.local = listenLocally(ctx)
	}
	if l.local != nil {
		l.running.Go(func() { l.accept(l.local) })
	}
}

// Addrs returns the addresses that callers dial.
func (l *Listener) Addrs() []string { return l.addrs }

// reachableAddrs returns the addresses to announce for a listener. For a wildcard address, the
// result lists the addresses of the network interfaces.
func reachableAddrs(at *net.TCPAddr) (addrs []string, err error) {
	port := fmt.Sprint(at.Port)
	if !at.IP.IsUnspecified() {
		return []string{net.JoinHostPort(at.IP.String(), port)}, nil
	}

	all, err := net.InterfaceAddrs()
	if err != nil {
		return nil, err
	}

	const maxAddrs = 4 // each unreachable address costs callers a timeout
	for _, a := range all {
		if n, ok := a.(*net.IPNet); ok && n.IP.IsGlobalUnicast() && len(addrs) < maxAddrs {
			addrs = append(addrs, net.JoinHostPort(n.IP.String(), port))
		}
	}

	if len(addrs) == 0 {
		addrs = []string{net.JoinHostPort("127.0.0.1", port)}
	}
	return addrs, nil
}

// Invite issues an Invitation that is valid for a limited time. The callback serves each connection
// that is made with the Invitation, and the connection is closed when the callback returns.
func (l *Listener) Invite(serve func(*Conn)) (Invitation, error) {
	return l.InviteFor(invitationLifetime, serve)
}

// InviteFor is like Invite, with the given lifetime.
func (l *Listener) InviteFor(lifetime time.Duration, serve func(*Conn)) (Invitation, error) {
	now := time.Now()
	v := Invitation{Addrs: l.addrs, ID: random(idBytes), Secret: random(secretBytes), Encrypted: l.tls != nil, Patient: true, Lasts: lifetime}
	if l.local != nil {
		v.Local = l.local.Addr().String()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return Invitation{}, errors.New("the listener is closed")
	}
	maps.DeleteFunc(l.invitees, func(_ string, g *invitee) bool { return now.After(g.until) })
	l.invitees[string(v.ID)] = &invitee{secret: v.Secret, until: now.Add(lifetime), serve: serve}
	return v, nil
}

// find returns the listener's state for an Invitation, or nil if the Invitation is unknown or
// expired.
func (l *Listener) find(id []byte) *invitee {
	l.mu.Lock()
	defer l.mu.Unlock()
	if g := l.invitees[string(id)]; g != nil && time.Now().Before(g.until) {
		return g
	}
	return nil
}

func (l *Listener) accept(from net.Listener) {
	for {
		c, err := from.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // out of file descriptors, or the caller has disconnected
			time.Sleep(10 * time.Millisecond)
			continue
		}
		if !l.admit(c) {
			c.Close()
			continue
		}

		l.running.Go(func() {
			defer l.release(c)
			l.serve(c, from == l.local)
		})
	}
}

// admit registers a new connection. The result is false if the listener is closed or a connection
// limit is reached.
func (l *Listener) admit(c net.Conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || len(l.open) >= maxConns {
		return false
	}
	select {
	case l.handshakes <- struct{}{}:
	default:
		return false
	}
	l.open[c] = struct{}{}
	return true
}

func (l *Listener) release(c net.Conn) {
	c.Close()
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.open, c)
}

func (l *Listener) serve(c net.Conn, passesDescriptors bool) {
	conf := l.tls
	if _, local := c.(*net.UnixConn); local {
		conf = nil
	}

	greeted, id, err := serverHandshake(c, conf, func(id []byte) []byte {
		if g := l.find(id); g != nil {
			return g.secret
		}
		return nil
	})

	<-l.handshakes
	if err != nil {
		return // an unauthenticated caller gets no explanation
	}
	if g := l.find(id); g != nil {
		s := newConn(greeted, g.until)
		s.serverSide = true
		s.passesDescriptors = passesDescriptors
		g.serve(s)
	}
}

// Close closes all connections at once, and waits for their handlers to return.
func (l *Listener) Close() {
	l.mu.Lock()
	l.closed = true
	for c := range l.open {
		c.Close()
	}
	l.mu.Unlock()
	l.net.Close()
	if l.local != nil {
		l.local.Close()
	}
	l.running.Wait()
}
