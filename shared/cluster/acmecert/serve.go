package acmecert

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/acme"

	"hangar.example/hangar.git/internal/connlimit"
)

// Limits of the listener for http-01 challenges.
const (
	challengeConnections = 256
	challengeHeaderBytes = 16 << 10
	challengeTimeout     = 2 * rowTimeout
)

// find returns nil for a name that is not configured.
func (m *Manager) find(name string) *domain {
	name = canonical(name)
	if i := slices.IndexFunc(m.domains, func(d *domain) bool { return d.name == name }); i >= 0 {
		return m.domains[i]
	}
	return nil
}

// TLSConfig returns the configuration of an HTTPS port, which also answers tls-alpn-01 challenges.
// Unconfigured server names, and domains without a certificate, get the certificate of the fallback
// configuration, which may be nil. A handshake waits until Run has tried to load the certificate of
// its domain. If no domains are configured, TLSConfig returns the fallback configuration.
func (m *Manager) TLSConfig(fallback *tls.Config) *tls.Config {
	if len(m.domains) == 0 {
		return fallback
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS12, GetConfigForClient: m.challengeConfig,
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			d := m.find(hello.ServerName)
			if d == nil && fallback == nil {
				d = m.domains[0]
			}
			if d != nil {
				<-d.loaded
				if cert := d.certificate.Load(); cert != nil {
					return cert, nil
				}
			}

			if fallback == nil {
				return nil, fmt.Errorf("there is no certificate for %s yet", d.name)
			}
			return fallback.GetCertificate(hello)
		},
	}
}

// challengeConfig returns the configuration for a tls-alpn-01 validation, nil for other handshakes.
// A client that offers further protocols counts as a validation too: a load balancer passes its
// connection through, so its requests would arrive with the forwarding headers that it has chosen.
func (m *Manager) challengeConfig(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	protocols := []string{acme.ALPNProto}
	if !slices.Contains(hello.SupportedProtos, acme.ALPNProto) {
		return nil, nil
	}

	c, err := m.challenge(hello.Context(), hello.ServerName)
	if err != nil {
		return nil, err
	}
	if c == nil || c.Certificate == nil {
		return nil, errors.New("no tls-alpn-01 challenge is pending")
	}

	cert, err := c.Certificate.parse(hello.ServerName)
	if err != nil {
		return nil, err
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: protocols, Certificates: []tls.Certificate{*cert}}, nil
}

// challenge returns the pending challenge of a domain, or nil. Unauthenticated clients can trigger
// this lookup, so only one metadata read per domain runs at a time. All callers that arrived before
// a read began share the result of that read.
func (m *Manager) challenge(ctx context.Context, name string) (*challenge, error) {
	d := m.find(name)
	arrived := time.Now()
	if d == nil {
		return nil, nil
	}

	d.mu.Lock()
	defer d.mu.Unlock()

	if d.challengeRead.After(arrived) {
		return d.challenge, nil
	}
	d.challengeRead = time.Now()
	r, err := m.read(context.WithoutCancel(ctx), quorumScope, d.name)
	d.challenge = r.Challenge
	return d.challenge, err
}

// ServeChallenges answers http-01 challenges on l until ctx ends, and serves nothing else.
func (m *Manager) ServeChallenges(ctx context.Context, l net.Listener) error {
	server := &http.Server{
		Handler: http.HandlerFunc(m.serveChallenge), ErrorLog: slog.NewLogLogger(m.o.Log.Handler(), slog.LevelDebug),
		ReadTimeout: challengeTimeout, WriteTimeout: challengeTimeout, MaxHeaderBytes: challengeHeaderBytes,
	}
	server.SetKeepAlivesEnabled(false)
	defer context.AfterFunc(ctx, func() { _ = server.Close() })() // Serve reports any error
	if err := server.Serve(connlimit.Listener(l, challengeConnections)); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func (m *Manager) serveChallenge(w http.ResponseWriter, r *http.Request) {
	if !strings.HasPrefix(r.URL.Path, "/.well-known/acme-challenge/") {
		http.Error(w, "This port only answers ACME challenges. Use https://.", http.StatusNotFound)
		return
	}
	c, err := m.challenge(r.Context(), (&url.URL{Host: r.Host}).Hostname())
	switch {
	case err != nil:
		http.Error(w, "The challenge cannot be read from the metadata nodes.", http.StatusServiceUnavailable)
	case c == nil || c.Path != r.URL.Path:
		http.Error(w, "No such challenge is pending.", http.StatusNotFound)
	default:
		_, _ = io.WriteString(w, c.Response) // the ACME server reports a missing response
	}
}
