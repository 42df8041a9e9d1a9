//go:build !linux

package load

import "net"

func withQuickACK(conn *net.TCPConn) (net.Conn, error) { return conn, nil }
