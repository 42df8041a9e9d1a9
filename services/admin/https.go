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
	if err := s.deps.Registry.Register(certificate.Expiry(files.Setting, conf)); err != nil || s.cfg.PublicCert == "" {
		return conf, err
	}

	files = certificate.Files{Cert: s.cfg.PublicCert, Key: s.cfg.PublicCert, Setting: "HANGAR_ADMIN_PUBLIC", Log: s.deps.Log}
	public, err := files.Server()
	if err != nil {
		return nil, err
	}
	return preferForItsNames(public, conf), s.deps.Registry.Register(certificate.Expiry(files.Setting, public))
}

// preferForItsNames serves the public certificate to the clients that ask for one of its host names. The
// cluster's own clients use other names, and trust only the internal certificate.
func preferForItsNames(public, internal *tls.Config) *tls.Config {
	conf := internal.Clone()
	conf.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		cert, err := public.GetCertificate(hello)
		if err == nil && hello.ServerName != "" && cert.Leaf.VerifyHostname(hello.ServerName) == nil {
			return cert, nil
		}
		return internal.GetCertificate(hello)
	}
	return conf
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
