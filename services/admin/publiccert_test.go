package admin

import (
	"crypto/tls"
	"crypto/x509"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func TestPublicCertificateServesOnlyItsNames(t *testing.T) {
	serving := func(name string) *tls.Config {
		cert := &tls.Certificate{Leaf: &x509.Certificate{DNSNames: []string{name}}}
		return &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return cert, nil }}
	}
	conf := preferForItsNames(serving("*.example.org"), serving("admin-1"))

	for name, want := range map[string]string{"s3.example.org": "*.example.org", "admin-1": "admin-1", "": "admin-1"} {
		cert := require.Value(conf.GetCertificate(&tls.ClientHelloInfo{ServerName: name}))(t)
		if got := cert.Leaf.DNSNames[0]; got != want {
			t.Errorf("server name %q: got the certificate of %s, want that of %s", name, got, want)
		}
	}
}
