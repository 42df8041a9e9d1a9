package simnet

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"strconv"
	"syscall"
	"time"

	"hangar.example/hangar.git/internal/patience"
)

const (
	firstFreePort = 10000
	backlog       = 1024
	// A dial to a silent host is repeated at synInterval, until synTimeout.
	synInterval = time.Second
	synTimeout  = 2 * time.Minute
)

// Interface is the network of one process, from its start to its end. It implements host.Network.
type Interface struct {
	net       *Network
	ip        netip.Addr
	lastPort  uint16
	listeners map[uint16]*listener
	closed    bool
	silent    bool // the host has no power
}

// Attach starts a process on the host with the given address. Connections that have survived a
// power cut of that host are reset.
func (n *Network) Attach(ip netip.Addr) *Interface {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if c.peer.addr.Addr() == ip && c.peer.owner.silent {
			c.reset()
		}
	}

	i := &Interface{net: n, ip: ip, listeners: map[uint16]*listener{}}
	n.hosts[ip] = i
	return i
}

// Close ends the process. Its peers see their connections end, and new ones are refused.
func (i *Interface) Close() { i.detach(false) }

// PowerOff ends the process without a packet to its peers.
func (i *Interface) PowerOff() { i.detach(true) }

func (i *Interface) detach(silent bool) {
	i.net.mu.Lock()
	defer i.net.mu.Unlock()
	if i.closed {
		return
	}

	i.closed = true
	i.silent = silent
	for c := range i.net.conns {
		if c.owner == i {
			c.close()
		}
	}
}

func (i *Interface) freePort() uint16 {
	i.lastPort = max(i.lastPort+1, firstFreePort)
	return i.lastPort
}

// Listen opens the port of addr at the host's own address.
func (i *Interface) Listen(_ context.Context, addr string) (net.Listener, error) {
	_, digits, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	number, err := strconv.ParseUint(digits, 10, 16)
	if err != nil {
		return nil, err
	}

	i.net.mu.Lock()
	defer i.net.mu.Unlock()
	port := uint16(number)
	if port == 0 {
		port = i.freePort()
	}
	if i.listeners[port] != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: syscall.EADDRINUSE}
	}

	l := &listener{owner: i, port: port, pending: make(chan *conn, backlog)}
	i.listeners[port] = l
	return l, nil
}

// Dial connects to an IP address and port.
func (i *Interface) Dial(ctx context.Context, addr string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}

	retry := patience.Retry{Delay: synInterval, Within: synTimeout, If: func(err error) bool {
		return errors.Is(err, syscall.EHOSTUNREACH) && to.Port() != i.net.instantPort
	}}
	c, err := patience.RetryValue(ctx, retry, func() (*conn, error) { return i.connect(to) })
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: cmp.Or(ctx.Err(), err)}
	}
	return c, nil
}

func (i *Interface) connect(to netip.AddrPort) (*conn, error) {
	n := i.net
	n.mu.Lock()
	defer n.mu.Unlock()

	target := n.hosts[to.Addr()]
	if i.closed {
		return nil, syscall.ENETDOWN
	}
	if target == nil || target.silent || n.isCut(i.ip, target.ip) || n.isCut(target.ip, i.ip) {
		return nil, syscall.EHOSTUNREACH
	}
	l := target.listeners[to.Port()]
	if l == nil || target.closed || len(l.pending) == backlog {
		return nil, syscall.ECONNREFUSED
	}

	client := i.newConn(i.freePort())
	server := target.newConn(to.Port())
	client.peer = server
	server.peer = client
	if to.Port() == n.instantPort {
		client.handshake = time.Now()
		server.handshake = time.Now()
	}
	l.pending <- server
	return client, nil
}

type listener struct {
	owner   *Interface
	port    uint16
	pending chan *conn
}

func (l *listener) Accept() (net.Conn, error) {
	c, open := <-l.pending
	if !open {
		return nil, net.ErrClosed
	}
	return c, nil
}

func (l *listener) Close() error {
	l.owner.net.mu.Lock()
	defer l.owner.net.mu.Unlock()
	if l.owner.listeners[l.port] != l {
		return net.ErrClosed
	}

	delete(l.owner.listeners, l.port)
	close(l.pending)
	for c := range l.pending {
		c.close()
	}
	return nil
}

func (l *listener) Addr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(l.owner.ip, l.port))
}
