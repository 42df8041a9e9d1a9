package httpd

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"

	"hangar.example/hangar.git/internal/connlimit"
)

// control calls f with the descriptor of the socket under c, if there is one.
func control(c net.Conn, f func(fd int)) error {
	socket, ok := connlimit.Find[syscall.Conn](c)
	if !ok {
		return nil
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return err
	}
	return raw.Control(func(fd uintptr) { f(int(fd)) })
}

// limitUnsent limits the data that the kernel queues beyond the TCP window. A failure only costs
// kernel memory.
func limitUnsent(c net.Conn, bytes int) {
	_ = control(c, func(fd int) { _ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, bytes) })
}

// queuedBytes returns the number of bytes that the peer has not acknowledged, or 0 if it is unknown.
func queuedBytes(c net.Conn) (n int) {
	_ = control(c, func(fd int) { n, _ = unix.IoctlGetInt(fd, unix.SIOCOUTQ) })
	return n
}
