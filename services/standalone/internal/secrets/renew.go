package secrets

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/smallfile"
)

// renewYears is how long before its expiry a certificate is renewed.
const renewYears = 1

// Renew reissues the certificates in dir that are due, and returns the names of their folders. It
// runs unattended, so unlike Make it never creates a CA or a password that the running processes
// would not know. New files belong to the owner of their folder.
func Renew(dir string) (renewed []string, err error) {
	if _, err := os.Stat(filepath.Join(dir, "ca.key")); err != nil {
		return nil, fmt.Errorf("renewal needs the CA of hangar init secrets: %w", err)
	}

	m := &maker{Options: Options{Dir: dir, Owner: -1}}
	if err := m.authority(""); err != nil {
		return nil, err
	}
	if now, ca := time.Now(), m.ca.cert; now.Before(ca.NotBefore) || now.After(ca.NotAfter) {
		return nil, fmt.Errorf("the CA is not valid on %s: check this machine's clock", now.Format(time.DateOnly))
	}

	var failures error
	for _, folder := range []string{"nats", "gateway", "balancer", "admin"} {
		names, _, err := m.checkRenewal(filepath.Join(dir, folder), nil)
		if names != nil {
			if err = m.reissue(folder, names); err == nil {
				renewed = append(renewed, folder)
			}
		}
		failures = errors.Join(failures, err)
	}
	return renewed, failures
}

func (m *maker) reissue(folder string, names []string) error {
	info, err := os.Stat(filepath.Join(m.Dir, folder))
	if err != nil {
		return err
	}
	if uid, _, ok := osfile.Owner(info); ok {
		m.Owner = uid
	}
	return m.writeCertificate(folder, names)
}

// checkRenewal returns the names in the certificate in dir if it must be reissued: it expires soon,
// lacks one of the hosts, or would be refused by clients. It leaves certificates of other CAs alone.
// exists is false if dir has no key.
func (m *maker) checkRenewal(dir string, hosts []string) (names []string, exists bool, err error) {
	key, err := smallfile.Read(filepath.Join(dir, "tls.key"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, err
	}

	cert, err := smallfile.Read(filepath.Join(dir, "tls.crt"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, true, err
	}

	leaf := m.issued(cert)
	if leaf == nil {
		return nil, true, nil
	}

	// An interrupted renewal may have left the new certificate with the old key.
	_, err = tls.X509KeyPair(cert, key)
	usable := err == nil && leaf.NotBefore.Before(time.Now()) && leaf.NotAfter.Sub(leaf.NotBefore) <= maxLifetime
	names = append(names, leaf.DNSNames...)
	for _, ip := range leaf.IPAddresses {
		names = append(names, ip.String())
	}

	lacks := slices.ContainsFunc(hosts, func(h string) bool { return !slices.Contains(names, h) })
	if usable && !lacks && !m.Renew && time.Now().AddDate(renewYears, 0, 0).Before(leaf.NotAfter) {
		return nil, true, nil
	}
	return names, true, nil
}

// issued returns the first certificate of a PEM file, or nil unless the cluster's CA has signed it.
func (m *maker) issued(file []byte) *x509.Certificate {
	if block, _ := pem.Decode(file); block != nil {
		if leaf, err := x509.ParseCertificate(block.Bytes); err == nil && leaf.CheckSignatureFrom(m.ca.cert) == nil {
			return leaf
		}
	}
	return nil
}
