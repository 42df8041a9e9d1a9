package load

import (
	"net"
	"syscall"
)

// quickACKBytes is the length of a response's beginning that is acknowledged without delay.
const quickACKBytes = 16 << 10

// quickACKConn acknowledges the beginning of a response before it waits for the rest. A server that
// lacks TCP_NODELAY and writes header and body separately, as Garage 2.2 does, would otherwise wait
// 40 ms for the delayed ACK, and a benchmark of small objects would only measure that timer.
type quickACKConn struct {
	net.Conn
	raw      syscall.RawConn
	received int // since the last write
}

func withQuickACK(conn *net.TCPConn) (net.Conn, error) {
	raw, err := conn.SyscallConn()
	return &quickACKConn{Conn: conn, raw: raw}, err
}

func (c *quickACKConn) Write(p []byte) (int, error) {
	c.received = 0
	return c.Conn.Write(p)
}

func (c *quickACKConn) Read(p []byte) (int, error) {
	if c.received > 0 && c.received < quickACKBytes { // if this fails, so does the read
		_ = c.raw.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_QUICKACK, 1) })
	}
	n, err := c.Conn.Read(p)
	c.received += n
	return n, err
}
