// Package connlimit limits the connections of a listener without locking new clients out.
//
// The limit covers idle connections, and connections with a request that has not been admitted yet.
// At the limit, each new connection evicts the least recently used such connection. While a server
// handles a request, it calls Protect to exempt the connection from the limit. The server must
// limit concurrent requests itself.
package connlimit

import (
	"container/list"
	"errors"
	"net"
	"sync"
	"time"
)

// grace is how long a new connection is safe from eviction, so that the client can send a request.
const grace = time.Second

// One listener may spend 1/descriptorShare of the process's file descriptors on evictable
// connections. Storage needs descriptors too.
const descriptorShare = 4

type listener struct {
	net.Listener
	limit int

	mu sync.Mutex
	// evictable holds the unprotected *conn, least recently used first. Guarded by mu.
	evictable list.List
}

// Listener wraps ln so that the number of evictable connections stays within the given limit. The
// limit is lowered if the process has few file descriptors.
func Listener(ln net.Listener, limit int) net.Listener {
	limit = int(min(uint64(limit), max(1, MaxOpenFiles()/descriptorShare)))
	return &listener{Listener: ln, limit: limit}
}

// Accept implements net.Listener. At the connection limit, Accept may pause until the grace period
// of the oldest connection ends.
func (l *listener) Accept() (net.Conn, error) {
	raw, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	if oldest := l.evictionCandidate(); oldest != nil {
		time.Sleep(time.Until(oldest.accepted.Add(grace)))
	}
	if oldest := l.evictionCandidate(); oldest != nil {
		_ = oldest.Close() // the connection's goroutine gets an error from its next read
	}

	c := &conn{Conn: raw, l: l, accepted: time.Now()}
	l.mu.Lock()
	defer l.mu.Unlock()
	c.update()
	return c, nil
}

// evictionCandidate returns the least recently used connection, or nil below the limit.
func (l *listener) evictionCandidate() *conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.evictable.Len() < l.limit {
		return nil
	}
	return l.evictable.Front().Value.(*conn)
}

type conn struct {
	net.Conn
	l        *listener
	accepted time.Time

	// Guarded by l.mu.
	protections int
	closed      bool
	element     *list.Element // in l.evictable, or nil
}

// update adds c to the evictable connections or removes it. The caller holds l.mu.
func (c *conn) update() {
	switch evictable := c.protections == 0 && !c.closed; {
	case evictable && c.element == nil:
		c.element = c.l.evictable.PushBack(c)
	case !evictable && c.element != nil:
		c.l.evictable.Remove(c.element)
		c.element = nil
	}
}

func (c *conn) addProtections(n int) {
	c.l.mu.Lock()
	defer c.l.mu.Unlock()
	c.protections += n
	c.update()
}

// Close implements net.Conn.
func (c *conn) Close() error {
	c.l.mu.Lock()
	c.closed = true
	c.update()
	c.l.mu.Unlock()
	return c.Conn.Close()
}

// CloseWrite closes the sending half of a TCP connection.
func (c *conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

// NetConn returns the wrapped connection.
func (c *conn) NetConn() net.Conn { return c.Conn }

// Find returns the outermost layer of c that has the type T. Layers are unwrapped through their
// NetConn method, as in tls.Conn.
func Find[T any](c net.Conn) (layer T, ok bool) {
	for c != nil {
		if layer, ok = c.(T); ok {
			return layer, true
		}
		wrapper, wraps := c.(interface{ NetConn() net.Conn })
		if !wraps {
			break
		}
		c = wrapper.NetConn()
	}
	return layer, false
}

// Protect exempts c from the connection limit until the returned function is called. Protect does
// nothing for a connection that was not accepted by a Listener.
func Protect(c net.Conn) (release func()) {
	own, ok := Find[*conn](c)
	if !ok {
		return func() {}
	}
	own.addProtections(1)
	return func() { own.addProtections(-1) }
}
