package admin

import (
	"crypto/tls"
	"net"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/internal/certrenewal"
	"hangar.example/hangar.git/shared/cluster/acmecert"
	"hangar.example/hangar.git/shared/wire/certificate"
)

// certificateFiles returns the TLS configuration of HANGAR_ADMIN_TLS_CERT, nil if that is not set.
func (s *Service) certificateFiles() (*tls.Config, error) {
	files := s.cfg.certificate(s.deps.Log)
	conf, err := files.Server()
	if conf == nil || err != nil {
		return nil, err
	}
	return conf, s.deps.Registry.Register(certificate.Expiry(files.Setting, conf))
}

// withHTTPS wraps the listener l in TLS. The listener serves the ACME certificates that gateways
// order for HANGAR_TLS_DOMAIN, and the certificate in the given TLS configuration for other names.
// If no certificate is configured, withHTTPS returns l unchanged.
func (s *Service) withHTTPS(g *lifecycle.Group, l net.Listener, conf *tls.Config) net.Listener {
	if len(s.cfg.ACME.Names()) > 0 {
		m := acmecert.New(acmecert.Options{
			Config: s.cfg.ACME, Rows: s.deps.Rows, Keys: s.deps.Mirror.Seals, Log: s.deps.Log, Now: s.deps.Now,
		})
		certrenewal.Start(g, s.deps.Jobs, m.Jobs())
		s.deps.Warn("https", m.Warnings)
		conf = m.TLSConfig(conf)
	}
	if conf == nil {
		return l
	}
	return certificate.Listener(l, conf)
}
