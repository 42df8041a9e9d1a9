package machines

import (
	"context"
	"net"
	"sync"
)

// Listen is like Serve, but delivers the connections through a net.Listener.
func (n *Network) Listen(name string) net.Listener {
	l := &listener{name: name, conns: make(chan net.Conn), closed: make(chan struct{})}
	n.Serve(name, l.enqueue)
	return l
}

// listener implements net.Listener.
type listener struct {
	name   string
	conns  chan net.Conn
	once   sync.Once
	closed chan struct{}
}

func (l *listener) enqueue(_ context.Context, c net.Conn) {
	select {
	case l.conns <- c:
	case <-l.closed:
		c.Close()
	}
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener.
func (l *listener) Addr() net.Addr { return &net.UnixAddr{Net: "machine", Name: l.name} }
