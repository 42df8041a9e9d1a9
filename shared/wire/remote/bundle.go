package remote

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"

	"hangar.example/hangar.git/internal/smallfile"
)

// BundleTransport returns an Address.Transport that trusts the certificates in the file that
// AWS_CA_BUNDLE names, or nil if the variable is unset. The system's CAs stay trusted, because the
// variable is often set for the local Hangar, and not for the other store.
func BundleTransport(env func(string) string) (*http.Transport, error) {
	file := env("AWS_CA_BUNDLE")
	if file == "" {
		return nil, nil
	}

	text, err := smallfile.Read(file)
	if err != nil {
		return nil, fmt.Errorf("AWS_CA_BUNDLE: %w", err)
	}

	trusted, err := x509.SystemCertPool()
	if err != nil { // a system without CAs can still use the bundle
		trusted = x509.NewCertPool()
	}
	if !trusted.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("AWS_CA_BUNDLE: %s holds no certificate in PEM format", file)
	}

	t := http.DefaultTransport.(*http.Transport).Clone()
	t.TLSClientConfig = &tls.Config{RootCAs: trusted, MinVersion: tls.VersionTLS12}
	return t, nil
}

// Untrusted reports whether a request has failed because of the store's TLS certificate.
func Untrusted(err error) bool {
	_, ok := errors.AsType[*tls.CertificateVerificationError](asError(err).cause)
	return ok
}
