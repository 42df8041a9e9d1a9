package gateway

import (
	"context"
	"crypto/tls"
	"net"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/internal/certrenewal"
	"hangar.example/hangar.git/shared/cluster/acmecert"
)

// manageCertificates starts ordering and renewing ACME certificates if HANGAR_TLS_DOMAIN is set. It
// returns the TLS configuration for all APIs. The parameter `files` is the TLS configuration that
// was loaded from the certificate files.
func (g *Gateway) manageCertificates(ctx context.Context, group *lifecycle.Group, files *tls.Config, seen *metrics) *tls.Config {
	if len(g.cfg.ACME.Names()) == 0 {
		return files
	}

	t := g.deps.Telemetry
	methods := []string{acmecert.TLSALPN01}
	var challenges net.Listener
	if g.cfg.ACMEHTTPAddr != "" {
		var err error
		if challenges, err = g.deps.Host.Listen(ctx, g.cfg.ACMEHTTPAddr); err == nil {
			methods = []string{acmecert.HTTP01, acmecert.TLSALPN01}
		} else {
			t.Logger.WarnContext(ctx, "cannot listen on HANGAR_ACME_HTTP_ADDR, so certificates need port 443 of the domain to lead to HANGAR_S3_ADDR or HANGAR_WEB_ADDR", "error", err)
		}
	}

	m := acmecert.New(acmecert.Options{
		Config: g.cfg.ACME, Rows: g.deps.Rows, Keys: g.keys, Methods: methods, ExportDir: g.cfg.ACMEExport, Log: t.Logger, Now: g.deps.Now,
		Standby: func() bool { return g.deps.View().Cluster.InStandby() },
	})
	if challenges != nil {
		group.Go("ACME challenges", func(ctx context.Context) error { return m.ServeChallenges(ctx, challenges) })
	}

	certrenewal.Start(group, t.Jobs, m.Jobs())
	t.Health.Warn("https", m.Warnings)
	seen.add(m.Collectors()...)
	return m.TLSConfig(files)
}
