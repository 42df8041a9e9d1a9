package simnet

import (
	"bytes"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

// conn is one end of a connection. The network's mutex guards it.
type conn struct {
	net   *Network
	owner *Interface
	addr  netip.AddrPort
	peer  *conn
	// handshake is the instant at which packets bypass latency and faults, or zero.
	handshake time.Time

	inbox   []packet
	err     error // why this end is closed
	changed *sync.Cond
	alarm   *time.Timer // signals changed

	readDeadline, writeDeadline time.Time
}

// packet is one write. Without data, it is the end of the stream.
type packet struct {
	data    []byte
	arrival time.Time // zero during the handshake
}

func (i *Interface) newConn(port uint16) *conn {
	n := i.net
	c := &conn{net: n, owner: i, addr: netip.AddrPortFrom(i.ip, port), changed: sync.NewCond(&n.mu)}
	c.alarm = time.AfterFunc(0, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		c.changed.Broadcast()
	})
	n.conns[c] = struct{}{}
	return c
}

func (c *conn) Read(b []byte) (int, error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	for {
		if err := c.usable("read", c.readDeadline); err != nil {
			return 0, err
		}
		if arrival, coming := c.nextArrival(); coming && !arrival.After(time.Now()) {
			return c.take(b)
		}
		c.setAlarm()
		c.changed.Wait()
	}
}

func (c *conn) usable(op string, deadline time.Time) error {
	err := c.err
	if err == nil && !deadline.IsZero() && !deadline.After(time.Now()) {
		err = os.ErrDeadlineExceeded
	}
	if err != nil {
		return &net.OpError{Op: op, Net: "tcp", Addr: c.RemoteAddr(), Err: err}
	}
	return nil
}

func (c *conn) nextArrival() (arrival time.Time, coming bool) {
	if len(c.inbox) == 0 {
		return time.Time{}, false
	}
	arrival = c.inbox[0].arrival
	return arrival, arrival.IsZero() || !c.net.isCut(c.peer.addr.Addr(), c.addr.Addr())
}

// setAlarm wakes a reader at the next arrival or at its deadline.
func (c *conn) setAlarm() {
	arrival, coming := c.nextArrival()
	switch {
	case coming && (c.readDeadline.IsZero() || arrival.Before(c.readDeadline)):
		c.alarm.Reset(max(time.Until(arrival), 0))
	case !c.readDeadline.IsZero():
		c.alarm.Reset(time.Until(c.readDeadline))
	}
}

func (c *conn) take(b []byte) (int, error) {
	p := &c.inbox[0]
	if p.data == nil {
		return 0, io.EOF
	}

	n := copy(b, p.data)
	p.data = p.data[n:]
	if len(p.data) == 0 {
		c.inbox = c.inbox[1:]
	}
	return n, nil
}

func (c *conn) Write(b []byte) (int, error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	if err := c.usable("write", c.writeDeadline); err != nil {
		return 0, err
	}
	if len(b) > 0 {
		c.send(bytes.Clone(b))
	}
	return len(b), nil
}

func (c *conn) send(data []byte) {
	if c.peer.err != nil {
		return
	}

	p := packet{data: data}
	if now := time.Now(); !now.Equal(c.handshake) {
		latency, lost := c.net.route(c.addr.Addr(), c.peer.addr.Addr())
		if lost {
			c.reset()
			c.peer.reset()
			return
		}
		p.arrival = now.Add(latency)
	}

	c.peer.inbox = append(c.peer.inbox, p)
	if p.arrival.IsZero() {
		c.peer.changed.Broadcast() // timers do not fire while a goroutine waits for a sync.Mutex
	} else if len(c.peer.inbox) == 1 {
		c.peer.setAlarm()
	}
}

func (c *conn) Close() error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	c.close()
	return nil
}

func (c *conn) close() {
	switch {
	case c.owner.silent:
		c.peer.inbox = nil
	case c.err == nil:
		c.send(nil)
	}
	c.fail(net.ErrClosed)
}

func (c *conn) reset() { c.fail(syscall.ECONNRESET) }

func (c *conn) fail(err error) {
	c.err = err
	c.inbox = nil
	c.alarm.Stop()
	c.changed.Broadcast()
	delete(c.net.conns, c)
}

func (c *conn) LocalAddr() net.Addr { return net.TCPAddrFromAddrPort(c.addr) }

func (c *conn) RemoteAddr() net.Addr { return c.peer.LocalAddr() }

func (c *conn) SetDeadline(t time.Time) error {
	if err := c.SetReadDeadline(t); err != nil {
		return err
	}
	return c.SetWriteDeadline(t)
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	c.readDeadline = t
	c.changed.Broadcast()
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	c.writeDeadline = t
	return nil
}
