// Package freeport finds free loopback addresses for processes that are about to start.
package freeport

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
)

// The port range ends below the ephemeral ports, because an outgoing connection could take an
// ephemeral port before the new process binds it.
const (
	first = 12_000
	last  = 32_000
	tries = 1_000
)

// Each TCP port is reserved by binding a corresponding UDP port until this process exits. Addr
// therefore never returns a port twice, not even in two processes, and not while the server that
// uses the port is restarting. The reserving UDP port has a different number than the TCP port,
// because an HTTP/3 server needs the UDP port with the same number.
var (
	mu           sync.Mutex
	reservations []net.PacketConn // guarded by mu
)

// Addr returns a loopback host:port that is not in use.
func Addr(ctx context.Context) (string, error) {
	var err error
	for range tries {
		port := first + rand.IntN(last-first)
		if err = reserve(ctx, port); err == nil {
			return loopback(port), nil
		}
	}
	return "", fmt.Errorf("no port between %d and %d is free: %w", first, last, err)
}

func loopback(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }

func reserve(ctx context.Context, port int) error {
	var config net.ListenConfig
	reservation, err := config.ListenPacket(ctx, "udp", loopback(port+last-first))
	if err != nil {
		return err
	}
	l, err := config.Listen(ctx, "tcp", loopback(port))
	if err != nil {
		return errors.Join(err, reservation.Close())
	}
	mu.Lock()
	defer mu.Unlock()
	reservations = append(reservations, reservation)
	return l.Close()
}
