package stream

import (
	"math"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// readTCPStats reads TCP_INFO. ok is false if the connection is closed.
func readTCPStats(c *net.TCPConn) (s tcpStats, ok bool) {
	info := tcpInfo(c)
	if info == nil {
		return s, false
	}
	return tcpStats{
		rtt: time.Duration(info.Rtt) * time.Microsecond, minRTT: time.Duration(info.Min_rtt) * time.Microsecond,
		sinceAck: time.Duration(info.Last_ack_recv) * time.Millisecond,
		acked:    int64(info.Bytes_acked), packet: int(info.Snd_mss),
		unsent: info.Notsent_bytes > 0, outstanding: info.Notsent_bytes > 0 || info.Unacked > 0,
	}, true
}

// applyLimits sets the pacing rate and the limit on unsent bytes of a socket.
func applyLimits(c *net.TCPConn, to limits) {
	most := uint32(math.MaxUint32) // means unlimited
	if to.rate > 0 && to.rate < math.MaxUint32 {
		most = uint32(to.rate)
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return // the connection is closed
	}
	// Errors are ignored: a kernel without these options just sends without pacing.
	_ = raw.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_MAX_PACING_RATE, int(most))
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, to.unsent) // 0 is the system's default
	})
}
