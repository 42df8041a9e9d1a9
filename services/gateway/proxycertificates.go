package gateway

import (
	"context"
	"crypto/tls"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/certificate"
)

// proxyTimeout bounds a handshake with the load balancer.
const proxyTimeout = 5 * time.Second

// watchProxyCertificates exports the expiry of the certificates that the load balancer serves: its
// default one, and that of each ACME domain. Warnings and alerts follow from the metrics.
func (g *Gateway) watchProxyCertificates(group *lifecycle.Group) {
	if g.cfg.TLSProxy == "" {
		return
	}

	group.Go("certificate of the load balancer", func(ctx context.Context) error {
		return g.watchProxyCertificate(ctx, "", "the load balancer")
	})
	for _, name := range g.cfg.ACME.Names() {
		group.Go("certificate of the load balancer", func(ctx context.Context) error {
			return g.watchProxyCertificate(ctx, name, "the load balancer for "+name)
		})
	}
}

func (g *Gateway) watchProxyCertificate(ctx context.Context, serverName, label string) error {
	t := g.deps.Telemetry
	var last atomic.Pointer[tls.ConnectionState]
	var expiry prometheus.Collector // registered after the first handshake: a missing certificate counts as expired
	defer func() {
		if expiry != nil {
			t.Registry.Unregister(expiry)
		}
	}()

	when := work.Schedule{Period: time.Minute, Prompt: true, Retry: time.Second, MaxRetry: time.Minute}
	return t.Jobs.Repeat(ctx, "proxy-certificate", when, func(ctx context.Context) error {
		state, err := g.proxyHandshake(ctx, serverName)
		if err != nil {
			return err
		}

		last.Store(&state)
		if expiry != nil {
			return nil
		}
		expiry = certificate.PeerExpiry(label, func() (tls.ConnectionState, error) { return *last.Load(), nil })
		return t.Registry.Register(expiry)
	})
}

// proxyHandshake does not verify the certificate, because an expired one must be seen too.
func (g *Gateway) proxyHandshake(ctx context.Context, serverName string) (tls.ConnectionState, error) {
	ctx, cancel := context.WithTimeout(ctx, proxyTimeout)
	defer cancel()
	dialer := tls.Dialer{Config: &tls.Config{ServerName: serverName, InsecureSkipVerify: true}} //nolint:gosec // nothing is sent
	conn, err := dialer.DialContext(ctx, "tcp", g.cfg.TLSProxy)
	if err != nil {
		return tls.ConnectionState{}, err
	}
	defer conn.Close()
	return conn.(*tls.Conn).ConnectionState(), nil
}
