package secrets

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/test/require"
)

func TestLocalCertificateChangesOnlyWhenItMust(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	// ensure also verifies the certificate for loopback and the given host.
	ensure := func(at time.Time, host string, names ...string) Fingerprints {
		t.Helper()
		prints, err := MakeLocal(dir, names, Date{Now: at})
		if err != nil {
			t.Fatal(err)
		}

		ca, err := os.ReadFile(filepath.Join(dir, LocalCAFile))
		if err != nil {
			t.Fatal(err)
		}

		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(ca)
		pair, err := tls.LoadX509KeyPair(filepath.Join(dir, LocalServerFile), filepath.Join(dir, LocalServerFile))
		if err != nil {
			t.Fatal(err)
		}

		for _, name := range []string{"localhost", "127.0.0.1", "::1", host} {
			if _, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: name}); err != nil {
				t.Error(err)
			}
		}
		return prints
	}

	first := ensure(now, "photos.s3.lan", "*.s3.lan", "192.0.2.7")
	if again := ensure(now.AddDate(0, 21, 0), "192.0.2.7", "*.s3.lan", "192.0.2.7"); again != first {
		t.Error("a restart changed a fingerprint")
	}

	named := ensure(now, "nas.lan", "nas.lan")
	renewed := ensure(now.AddDate(0, 23, 0), "nas.lan", "nas.lan")
	if named.CA != first.CA || renewed.CA != first.CA || renewed.Server == named.Server {
		t.Errorf("first %v, with another name %v, renewed %v", first, named, renewed)
	}
	if err := os.Remove(filepath.Join(dir, "ca.key")); err != nil {
		t.Fatal(err)
	}
	if replaced := ensure(now, "nas.lan", "nas.lan"); replaced.CA == first.CA {
		t.Error("the CA stayed without its key")
	}
}

// bootIn runs MakeLocal in the given year, and verifies the certificate as a client in 2030 would.
func bootIn(t *testing.T, dir string, year int, certain bool) (prints Fingerprints, verified error) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)))
		prints = require.Value(MakeLocal(dir, nil, Date{Now: time.Now(), Certain: certain}))(t)
	})

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(require.Value(os.ReadFile(filepath.Join(dir, LocalCAFile)))(t))
	file := filepath.Join(dir, LocalServerFile)
	pair := require.Value(tls.LoadX509KeyPair(file, file))(t)
	_, verified = pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: time.Date(2030, 2, 1, 0, 0, 0, 0, time.UTC)})
	return prints, verified
}

func TestCertificatesOfAWrongClockAreReplaced(t *testing.T) {
	for _, years := range [][]int{{2000}, {2040}, {2030, 2040}, {2030, 2060}} {
		dir := t.TempDir()
		for _, year := range years {
			bootIn(t, dir, year, false)
		}
		if _, err := bootIn(t, dir, 2030, true); err != nil {
			t.Errorf("after boots in %v: got %v, want a valid certificate", years, err)
		}
	}
}

func TestClockThatIsBehindKeepsTheCertificates(t *testing.T) {
	dir := t.TempDir()
	want, _ := bootIn(t, dir, 2030, true)
	if got, err := bootIn(t, dir, 2000, false); got != want || err != nil {
		t.Errorf("fingerprints: got %v, %v; want %v", got, err, want)
	}
}

func TestValidName(t *testing.T) {
	for name, want := range map[string]bool{
		"nas": true, "nas.lan": true, "*.s3.lan": true, "192.0.2.7": true, "fd00::1": true,
		"": false, "nas:3900": false, "https://nas": false, "a b": false, "a..b": false, "a.*.b": false, "bücher": false,
	} {
		if ValidName(name) != want {
			t.Errorf("%q: want %v", name, want)
		}
	}
}
