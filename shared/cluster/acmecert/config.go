// Package acmecert obtains and renews TLS certificates from Let's Encrypt or another ACME server,
// and shares them between the processes of a cluster.
//
// Each configured domain has one certificate and one metadata row. Before contacting the ACME
// server, a process claims the right to order by a conditional write of the domain's row. So only
// one process orders a certificate at a time, and neither restarts nor more gateways raise the rate
// of orders. The domain's row also holds the pending challenge, because the ACME server may reach
// any gateway. Client connections never trigger a certificate order. docs/format/certificates.md
// describes the rows.
package acmecert

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/smallfile"
)

// Config holds the settings that gateways and admin processes share; see package config.
type Config struct {
	Domains   []string `env:"HANGAR_TLS_DOMAIN" desc:"Domain names for which to get and renew Let's Encrypt certificates, comma separated; turns on HTTPS and accepts the terms of service. Set it on gateways and admin processes"`
	Directory string   `env:"HANGAR_ACME_DIRECTORY" envDefault:"https://acme-v02.api.letsencrypt.org/directory" desc:"Directory URL of the ACME server that issues these certificates"`
	CA        string   `env:"HANGAR_ACME_CA" desc:"File with the root certificate of a private ACME server; empty: the system's roots"`
}

// maxDomains is the number of certificates that Let's Encrypt issues for a registered domain in a week.
const maxDomains = 50

var domainPattern = regexp.MustCompile(`^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)+[a-z]([a-z0-9-]{0,61}[a-z0-9])?$`)

// Names returns the domains in canonical form, without duplicates.
func (c Config) Names() (names []string) {
	for _, d := range c.Domains {
		if d = canonical(strings.TrimSpace(d)); d != "" && !slices.Contains(names, d) {
			names = append(names, d)
		}
	}
	return names
}

func canonical(name string) string { return strings.TrimSuffix(strings.ToLower(name), ".") }

// Validate implements config.Validator.
func (c Config) Validate() error {
	names := c.Names()
	if len(names) == 0 {
		return nil
	}
	if len(names) > maxDomains {
		return fmt.Errorf("HANGAR_TLS_DOMAIN has %d names, and the limit is %d: use a reverse proxy for more", len(names), maxDomains)
	}

	for _, name := range names {
		switch {
		case strings.HasPrefix(name, "*.") || strings.HasPrefix(name, "."):
			return fmt.Errorf("HANGAR_TLS_DOMAIN: %q is a wildcard, which needs a DNS challenge: list each name, or set HANGAR_TLS_CERT", name)
		case net.ParseIP(name) != nil || name == "localhost" || strings.HasSuffix(name, ".local"):
			return fmt.Errorf("HANGAR_TLS_DOMAIN: %q is not a public domain name: without one, start hangar server with HANGAR_TLS_LOCAL=true", name)
		case len(name) > 253 || !domainPattern.MatchString(name):
			return fmt.Errorf("HANGAR_TLS_DOMAIN: %q is not a domain name: write it like s3.example.org, in ASCII and without scheme or port", name)
		}
	}

	if u, err := url.Parse(c.Directory); err != nil || u.Scheme != "https" || u.Host == "" {
		return fmt.Errorf("HANGAR_ACME_DIRECTORY: %q is not an https URL", c.Directory)
	}
	_, err := c.httpClient()
	return err
}

// httpClient returns a client for the ACME server.
func (c Config) httpClient() (*http.Client, error) {
	t := &http.Transport{Proxy: http.ProxyFromEnvironment}
	if c.CA != "" {
		roots, err := smallfile.Read(c.CA)
		if err != nil {
			return nil, fmt.Errorf("HANGAR_ACME_CA: %w", err)
		}
		t.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS12}
		if !t.TLSClientConfig.RootCAs.AppendCertsFromPEM(roots) {
			return nil, fmt.Errorf("HANGAR_ACME_CA: %s holds no PEM certificate", c.CA)
		}
	}
	return &http.Client{Transport: t}, nil
}
