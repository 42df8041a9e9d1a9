package secrets

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/bcrypt"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/runtime/natsd"
)

func leaf(t *testing.T, dir, folder string) *tls.Certificate {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, folder, "tls.crt"), filepath.Join(dir, folder, "tls.key"))
	require.NoError(t, err)
	return &pair
}

// TestCertificatesAreRenewedWithTheirNames: a renewed certificate keeps the host names that were
// passed only to an earlier run. A load balancer certificate from another CA is left alone.
func TestCertificatesAreRenewedWithTheirNames(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, Make(Options{Dir: dir, Owner: -1, Hosts: []string{"s3.example.org", "10.1.2.3"}}))
	before := leaf(t, dir, "gateway").Leaf
	bundle := filepath.Join(dir, "balancer/tls.pem")
	own, err := os.ReadFile(bundle)
	require.NoError(t, err)

	require.NoError(t, Make(Options{Dir: dir, Owner: -1, Renew: true}))
	after := leaf(t, dir, "gateway").Leaf
	if after.Equal(before) {
		t.Error("the certificate is the same")
	}
	for _, host := range []string{"s3.example.org", "10.1.2.3", "gateway"} {
		if err := after.VerifyHostname(host); err != nil {
			t.Error(err)
		}
	}
	renewed, err := os.ReadFile(bundle)
	require.NoError(t, err)
	if slices.Equal(renewed, own) {
		t.Error("the balancer's certificate is the same")
	}
	require.NoError(t, os.WriteFile(bundle, []byte("from a public authority"), 0o600))
	require.NoError(t, Make(Options{Dir: dir, Owner: -1, Renew: true}))
	if b, err := os.ReadFile(bundle); err != nil || string(b) != "from a public authority" {
		t.Errorf("the operator's certificate was replaced: %v", err)
	}
}

// TestACertificateGetsTheNamesItLacks: a certificate that lacks a requested host name is reissued
// with both the old and the new names.
func TestACertificateGetsTheNamesItLacks(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, Make(Options{Dir: dir, Owner: -1, Hosts: []string{"s3.example.org"}}))
	require.NoError(t, Make(Options{Dir: dir, Owner: -1, Hosts: []string{"s3.example.com"}, NATSHosts: []string{"*.hangar-nats"}}))
	gateway := leaf(t, dir, "gateway").Leaf
	for _, host := range []string{"s3.example.org", "s3.example.com"} {
		if err := gateway.VerifyHostname(host); err != nil {
			t.Error(err)
		}
	}

	if err := leaf(t, dir, "nats").Leaf.VerifyHostname("hangar-nats-0.hangar-nats"); err != nil {
		t.Error(err)
	}
	require.NoError(t, Make(Options{Dir: dir, Owner: -1, Hosts: []string{"s3.example.org"}}))
	if !leaf(t, dir, "gateway").Leaf.Equal(gateway) {
		t.Error("a certificate that has all names was made anew")
	}
}

// TestInterruptedRenewalIsRepeated: the process died after it wrote the new certificate and
// before it wrote the key.
func TestInterruptedRenewalIsRepeated(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, Make(Options{Dir: dir, Owner: -1, Hosts: []string{"s3.example.org"}}))
	old, err := os.ReadFile(filepath.Join(dir, "gateway/tls.key"))
	require.NoError(t, err)
	require.NoError(t, Make(Options{Dir: dir, Owner: -1, Renew: true}))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "gateway/tls.key"), old, 0o600))
	require.NoError(t, Make(Options{Dir: dir, Owner: -1}))
	if err := leaf(t, dir, "gateway").Leaf.VerifyHostname("s3.example.org"); err != nil {
		t.Error(err)
	}
}

func TestPreviousPasswordHasAGracePeriod(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, Make(Options{Dir: dir, Owner: -1}))
	read := func(name string) string {
		b, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		return strings.TrimSpace(string(b))
	}

	meta, blocks := read("meta/nats.password"), read("blocks/nats.password")
	if err := Make(Options{Dir: dir, Owner: -1, NewPasswords: []string{"metadata"}}); err == nil {
		t.Error("a service that does not exist gets a password")
	}

	for range 2 { // replaced passwords survive another run
		require.NoError(t, Make(Options{Dir: dir, Owner: -1, NewPasswords: []string{"meta"}}))
	}
	require.NoError(t, Make(Options{Dir: dir, Owner: -1}))
	if read("meta/nats.password") == meta || read("blocks/nats.password") != blocks {
		t.Error("not the password of meta alone has changed")
	}

	earlier, err := natsd.ReadEarlier(filepath.Join(dir, "nats", natsd.EarlierFile))
	require.NoError(t, err)
	if len(earlier) != 1 || len(earlier["meta"]) != 2 || bcrypt.CompareHashAndPassword([]byte(earlier["meta"][0].Hash), []byte(meta)) != nil {
		t.Errorf("lent are %v", earlier)
	}
}

// TestUnattendedRenewal calls Renew every 100 days for six years.
func TestUnattendedRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		dir, owner := t.TempDir(), os.Getuid()
		if owner == 0 {
			owner = 65532
		}

		require.NoError(t, Make(Options{Dir: dir, Owner: owner, Hosts: []string{"s3.example.org s3.example.com", ""}}))
		renewals := 0
		for range 22 {
			bundle := filepath.Join(dir, "balancer", "tls.pem")
			balancer, err := tls.LoadX509KeyPair(bundle, bundle)
			require.NoError(t, err)
			require.NoError(t, balancer.Leaf.VerifyHostname("s3.example.com"))
			for _, pair := range []*tls.Certificate{&balancer, leaf(t, dir, "nats"), leaf(t, dir, "gateway"), leaf(t, dir, "admin")} {
				if c := pair.Leaf; c.NotAfter.Sub(c.NotBefore) > 825*day || time.Until(c.NotAfter) < 365*day {
					t.Fatalf("on %v, %s is valid from %v to %v", time.Now(), c.Subject, c.NotBefore, c.NotAfter)
				}
			}

			time.Sleep(100 * day)
			renewed, err := Renew(dir)
			require.NoError(t, err)
			renewals += len(renewed)
		}

		if renewals != 5*4 {
			t.Errorf("%d renewals, want four certificates every 400 days", renewals)
		}
		info, err := os.Stat(filepath.Join(dir, "gateway", "tls.key"))
		require.NoError(t, err)
		if uid, _, ok := osfile.Owner(info); ok && uid != owner {
			t.Errorf("the renewed key belongs to user %d, want %d", uid, owner)
		}
	})
}

func TestRenewReplacesCertificatesThatClientsRefuse(t *testing.T) {
	for name, years := range map[string]struct{ from, to int }{"five years of release 1.0": {0, 5}, "issued by a wrong clock": {3, 5}} {
		m := &maker{Options: Options{Dir: t.TempDir(), Owner: -1}}
		require.NoError(t, Make(m.Options))
		require.NoError(t, m.authority(""))
		c, err := template("gateway", years.to)
		require.NoError(t, err)

		c.DNSNames, c.NotBefore = []string{"gateway"}, c.NotBefore.AddDate(years.from, 0, 0)
		cert, key, err := sign(c, m.ca.cert, m.ca.key)
		require.NoError(t, err)
		require.NoError(t, m.write("gateway/tls.crt", cert))
		require.NoError(t, m.write("gateway/tls.key", key))
		if renewed, err := Renew(m.Dir); err != nil || !slices.Equal(renewed, []string{"gateway"}) {
			t.Errorf("%s: renewed %v, %v", name, renewed, err)
		}
	}
}

func TestRenewNeedsAValidCA(t *testing.T) {
	dir := t.TempDir()
	if _, err := Renew(dir); err == nil {
		t.Error("Renew created a CA")
	}
	require.NoError(t, Make(Options{Dir: dir, Owner: -1}))
	synctest.Test(t, func(t *testing.T) { // the clock shows the year 2000
		if renewed, err := Renew(dir); err == nil || len(renewed) > 0 {
			t.Errorf("with a wrong clock: renewed %v, %v", renewed, err)
		}
	})
}
