//go:build !linux

package httpd

import "net"

func limitUnsent(net.Conn, int) {}

func queuedBytes(net.Conn) int { return 0 }
