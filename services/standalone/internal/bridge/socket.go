package bridge

import (
	"context"
	"crypto/rand"
	"net"
	"runtime"
)

// Listen opens a socket that only this machine can reach, and that leaves no file behind.
func Listen(ctx context.Context) (net.Listener, error) {
	if runtime.GOOS == "linux" {
		return new(net.ListenConfig).Listen(ctx, "unix", "@hangar-"+rand.Text())
	}
	return new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
}

func dialSocket(ctx context.Context, addr string) (net.Conn, error) {
	if runtime.GOOS == "linux" {
		return new(net.Dialer).DialContext(ctx, "unix", addr)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}
