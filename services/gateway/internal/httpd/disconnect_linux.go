package httpd

import (
	"net"

	"golang.org/x/sys/unix"
)

// established is the kernel's number for the TCP state ESTABLISHED.
const established = 1

// hungUp reports whether the peer has closed the connection. It does not consume unread data.
func hungUp(c net.Conn) bool {
	over := false
	err := control(c, func(fd int) {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		over = err == nil && info.State != established
	})
	return over || err != nil
}
