package secrets

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/smallfile"
)

// The files of a local CA, in its directory.
const (
	// LocalCAFile is the certificate that clients trust.
	LocalCAFile = "ca.crt"
	// LocalServerFile holds the server's certificate and its key, so that both are replaced at once.
	LocalServerFile = "server.pem"
)

// localRenewal is how long before its expiry a certificate is replaced.
const localRenewal = 60 * 24 * time.Hour

// Fingerprints are the SHA-256 fingerprints of a local CA and of the server's certificate.
type Fingerprints struct{ CA, Server string }

// localCAName is the common name of a CA that MakeLocal has created.
const localCAName = "Hangar local CA"

// Date is the time by which certificates are judged.
type Date struct {
	Now time.Time
	// Certain is false if the clock may be behind, as after a boot without a battery clock.
	Certain bool
}

// outdates reports whether a certificate expires soon, or was issued by a clock that was ahead.
func (d Date) outdates(cert *x509.Certificate) bool {
	return cert.NotAfter.Sub(d.Now) < localRenewal || d.Certain && d.Now.Before(cert.NotBefore)
}

// MakeLocal ensures that dir has a CA, and a server certificate from that CA for the given names
// and loopback. A new certificate also has the machine's host name and addresses. The certificate
// is not replaced merely because the host name or an address has changed, since some clients pin
// its fingerprint.
func MakeLocal(dir string, names []string, date Date) (Fingerprints, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return Fingerprints{}, err
	}

	m := &maker{Options: Options{Dir: dir}}
	err := m.authority(localCAName)
	if err == nil && m.ca.cert.Subject.CommonName == localCAName && date.outdates(m.ca.cert) {
		err = m.extendAuthority(date.Now)
	}
	if err != nil {
		return Fingerprints{}, fmt.Errorf("the CA in %s: %w", dir, err)
	}

	names = slices.Concat(names, local)
	file := filepath.Join(dir, LocalServerFile)
	pair, err := smallfile.KeyPair(file, file)
	if err != nil || pair.Leaf.CheckSignatureFrom(m.ca.cert) != nil || date.outdates(pair.Leaf) || !covers(pair.Leaf, names) {
		names = append(names, machineNames()...)
		slices.Sort(names)
		cert, key, err := m.ca.issue("Hangar server", slices.Compact(names))
		if err != nil {
			return Fingerprints{}, err
		}
		if pair, err = tls.X509KeyPair(cert, key); err != nil {
			return Fingerprints{}, err
		}
		if err := m.write(LocalServerFile, append(cert, key...)); err != nil {
			return Fingerprints{}, err
		}
	}
	return Fingerprints{CA: fingerprint(m.ca.cert), Server: fingerprint(pair.Leaf)}, nil
}

// extendAuthority widens the validity of the CA to include now. It keeps the key and the subject, so
// clients that trust the earlier CA certificate accept the same server certificates.
func (m *maker) extendAuthority(now time.Time) error {
	fresh, err := template(localCAName, authorityYears)
	if err != nil {
		return err
	}

	c := *m.ca.cert
	c.SerialNumber = fresh.SerialNumber
	if now.Before(c.NotBefore) {
		c.NotBefore = fresh.NotBefore
	} else {
		c.NotAfter = fresh.NotAfter
	}

	der, err := x509.CreateCertificate(rand.Reader, &c, &c, m.ca.key.Public(), m.ca.key)
	if err != nil {
		return err
	}
	if err := m.write(LocalCAFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})); err != nil {
		return err
	}
	return m.authority(localCAName)
}

func covers(cert *x509.Certificate, names []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool {
		return !slices.Contains(cert.DNSNames, name) && cert.VerifyHostname(name) != nil
	})
}

// ValidName reports whether a certificate can have the name: an IP address, or a host name that
// may begin with a wildcard.
func ValidName(name string) bool {
	if net.ParseIP(name) != nil {
		return true
	}
	return !slices.ContainsFunc(strings.Split(strings.TrimPrefix(name, "*."), "."), func(label string) bool {
		return label == "" || len(label) > 63 || strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-_") != ""
	})
}

// machineNames returns the host name, its mDNS name and the addresses of this machine, as far as
// they can be found.
func machineNames() (names []string) {
	if host, err := os.Hostname(); err == nil && ValidName(strings.ToLower(host)) {
		host = strings.ToLower(host)
		short, _, _ := strings.Cut(host, ".")
		names = append(names, host, short, short+".local")
	}
	addrs, _ := net.InterfaceAddrs() // a sandbox may hide them
	for _, a := range addrs {
		if n, ok := a.(*net.IPNet); ok && n.IP.IsGlobalUnicast() {
			names = append(names, n.IP.String())
		}
	}
	return names
}

// fingerprint returns a certificate's fingerprint, in the form that openssl x509 -fingerprint
// -sha256 prints.
func fingerprint(cert *x509.Certificate) string {
	return strings.ReplaceAll(fmt.Sprintf("% X", sha256.Sum256(cert.Raw)), " ", ":")
}
