package rpc

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"github.com/nats-io/nats.go"

	"hangar.example/hangar.git/internal/smallfile"
)

// tlsFiles is like nats.RootCAs and nats.ClientCert, but limits the size of the files. Either ca or
// cert may be empty. Each connection reads the files again, so a renewal needs no restart.
func tlsFiles(ca, cert, key string) nats.Option {
	var roots nats.RootCAsHandler
	if ca != "" {
		roots = func() (*x509.CertPool, error) { return readRootCAs(ca) }
	}

	var client nats.TLSCertHandler
	if cert != "" {
		client = func() (tls.Certificate, error) {
			pair, err := smallfile.KeyPair(cert, key)
			if err != nil {
				return pair, fmt.Errorf("the client certificate for NATS: %w", err)
			}
			return pair, nil
		}
	}
	return nats.ClientTLSConfig(client, roots)
}

func readRootCAs(path string) (*x509.CertPool, error) {
	text, err := smallfile.Read(path)
	if err != nil {
		return nil, fmt.Errorf("the CA certificate for NATS: %w", err)
	}

	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("the CA certificate for NATS: %s holds no certificate in PEM format", path)
	}
	return pool, nil
}
