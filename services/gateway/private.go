package gateway

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/shared/cluster/forward"
)

// PrivateAddr returns the loopback address that serves the S3 API until Deps.Hold is closed, or nil
// if Deps.Hold is nil. The address is valid once the Ready channel is closed.
func (g *Gateway) PrivateAddr() net.Addr { return g.private }

func (g *Gateway) servePrivate(ctx context.Context, group *lifecycle.Group, api httpd.Handler) error {
	if g.deps.Hold == nil {
		return nil
	}

	ln, err := g.deps.Host.Listen(ctx, "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("private S3 address: %w", err)
	}

	g.private = ln.Addr()
	server := httpd.New(httpd.Config{StallTimeout: g.cfg.StallTimeout, Grace: g.cfg.Grace}, api, g.deps.Telemetry.Logger)
	group.Go("private S3 API", func(ctx context.Context) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		go func() {
			select {
			case <-g.deps.Hold:
				cancel()
			case <-ctx.Done():
			}
		}()
		return server.Serve(ctx, ln)
	})
	return nil
}

// Endpoint returns the addresses at which admin processes reach this gateway. The result is valid
// once the Ready channel is closed. The parameter `local` is the host:port from which the process
// connects to NATS, or empty if the admin service runs in this process.
func (g *Gateway) Endpoint(local string) forward.Endpoint {
	hostname, _ := os.Hostname() // without a host name, other machines still try the IP address
	e := forward.Endpoint{Addrs: []string{g.addr.String()}, Hostname: hostname, TLS: g.forwarding.TLS, Secret: g.forwarding.Secret}
	if tcp, ok := g.addr.(*net.TCPAddr); ok && tcp.IP.IsUnspecified() {
		// The IP address comes first: the host names of pods and containers rarely resolve.
		host, _, err := net.SplitHostPort(local)
		if err != nil {
			host = "127.0.0.1"
		}
		port := strconv.Itoa(tcp.Port)
		e.Addrs = []string{net.JoinHostPort(host, port), net.JoinHostPort(hostname, port)}
	}
	return e
}
