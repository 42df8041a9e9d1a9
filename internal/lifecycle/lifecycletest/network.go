package lifecycletest

import (
	"context"
	"net"
	"slices"
	"sync"
)

// Network is a host.Network of in-memory connections, which work in a synctest bubble. The zero
// value is ready for use.
type Network struct {
	mu        sync.Mutex
	listeners []*pipes // guarded by mu
}

// Listen opens a new port, whatever address is asked for.
func (n *Network) Listen(context.Context, string) (net.Listener, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := newPipes(len(n.listeners) + 1)
	n.listeners = append(n.listeners, l)
	return l, nil
}

// Dial connects to the listener with the given address.
func (n *Network) Dial(ctx context.Context, addr string) (net.Conn, error) {
	n.mu.Lock()
	all := n.listeners
	n.mu.Unlock()

	i := slices.IndexFunc(all, func(l *pipes) bool { return l.Addr().String() == addr })
	if i < 0 {
		return nil, &net.AddrError{Err: "no listener", Addr: addr}
	}

	client, server := net.Pipe()
	select {
	case all[i].accepts <- server:
		return client, nil
	case <-all[i].closed:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
