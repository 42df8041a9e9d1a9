package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"os"
	"path/filepath"
	"time"
)

// These paths, relative to a server's directory, are the ones at which MinIO looks.
const (
	certificateFile = ".minio/certs/public.crt"
	keyFile         = ".minio/certs/private.key"
)

// newCertificate writes a self-signed certificate for the loopback address into a server's directory.
func newCertificate(dir string) (*tls.Config, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotAfter: time.Now().AddDate(1, 0, 0)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	keyBytes, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}

	write := func(path, kind string, content []byte) error {
		return os.WriteFile(filepath.Join(dir, path), pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: content}), 0o600)
	}
	err = errors.Join(os.MkdirAll(filepath.Join(dir, filepath.Dir(keyFile)), 0o700),
		write(certificateFile, "CERTIFICATE", certificate), write(keyFile, "PRIVATE KEY", keyBytes))
	if err != nil {
		return nil, err
	}
	return loadCertificate(dir)
}

// loadCertificate returns a configuration for both the server and its clients.
func loadCertificate(dir string) (*tls.Config, error) {
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, certificateFile), filepath.Join(dir, keyFile))
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AddCert(pair.Leaf)
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots, ServerName: "127.0.0.1"}, nil
}
