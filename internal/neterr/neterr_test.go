package neterr

import (
	"errors"
	"net"
	"testing"
)

func TestErrorsOfRealSockets(t *testing.T) {
	ln, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := new(net.ListenConfig).Listen(t.Context(), "tcp", ln.Addr().String()); !IsAddrInUse(err) || IsConnRefused(err) {
		t.Errorf("listening on a taken port: %v", err)
	}

	// Nothing listens on the local port of a client connection, and no other test can bind that port
	// while the connection is open.
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}}
	client, err := dialer.DialContext(t.Context(), "tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := dialer.DialContext(t.Context(), "tcp", client.LocalAddr().String()); !IsConnRefused(err) || IsAddrInUse(err) {
		t.Errorf("connecting to a port without a listener: %v", err)
	}
	if err := errors.Join(client.Close(), ln.Close()); err != nil {
		t.Error(err)
	}
}
