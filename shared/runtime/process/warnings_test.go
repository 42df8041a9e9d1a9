package process

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/shared/wire/certificate"
)

func TestCertificateWarningsDependOnLifetime(t *testing.T) {
	now := time.Date(2031, 12, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		days, left        int
		expiring, expired string
	}{
		{365, 60, "", ""},
		{365, 29, "HANGAR_TLS_CERT expires on 2031-12-30", ""},
		{365, -1, "", "HANGAR_TLS_CERT expired on 2031-11-30"},
		{90, 29, "", ""},
		{6, 6, "", ""},
		{6, 2, "", ""},
		{6, 1, "expires on 2031-12-02", ""},
	} {
		pair := &tls.Certificate{Leaf: &x509.Certificate{NotBefore: now.AddDate(0, 0, c.left-c.days), NotAfter: now.AddDate(0, 0, c.left)}}
		r := prometheus.NewRegistry()
		r.MustRegister(certificate.Expiry("HANGAR_TLS", &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return pair, nil }}))
		matches := func(got []string, want string) bool {
			return (len(got) == 0) == (want == "") && strings.Contains(strings.Join(got, ""), want)
		}
		if expiring, expired := certificates(r, now); !matches(expiring, c.expiring) || !matches(expired, c.expired) {
			t.Errorf("%+v: got %q and %q", c, expiring, expired)
		}
	}
}

func TestTheLogRepeatsAWarningOnceADay(t *testing.T) {
	s, now := loggedWarnings{}, time.Now()
	for _, c := range []struct {
		after time.Duration
		holds []string
		want  []string
	}{
		{0, []string{"a"}, []string{"a"}},
		{time.Hour, []string{"a", "b"}, []string{"b"}},
		{24 * time.Hour, []string{"a", "b"}, []string{"a"}},
		{25 * time.Hour, nil, nil},
		{50 * time.Hour, []string{"a"}, []string{"a"}},
	} {
		if got := s.due(c.holds, now.Add(c.after)); !slices.Equal(got, c.want) {
			t.Errorf("after %v: %q, want %q", c.after, got, c.want)
		}
	}
}
