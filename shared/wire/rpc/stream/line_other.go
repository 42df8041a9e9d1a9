//go:build !linux

package stream

import "net"

// look knows nothing of connections on this system, so that none is governed.
func look(*net.TCPConn) (s sight, ok bool) { return s, false }

func limit(*net.TCPConn, limits) {}
