package webapi_test

import (
	"net/netip"
	"slices"
	"testing"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
)

// TestVersionOfTLS: s3:TlsVersion is the client's TLS version, which behind a proxy only the proxy
// can report.
func TestVersionOfTLS(t *testing.T) {
	o := webapi.Options{TrustedProxies: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}, TLSVersionHeader: "X-Forwarded-TLS-Version"}
	o.Fill()
	const proxy, client = "10.0.0.1:1", "192.0.2.1:1"
	https := sigv4.Header{Name: "X-Forwarded-Proto", Value: "https"}
	version := func(v string) sigv4.Header { return sigv4.Header{Name: "X-Forwarded-TLS-Version", Value: v} }

	for _, c := range []struct {
		from, own string
		headers   sigv4.Headers
		want      []string
	}{
		{client, "", nil, nil},
		{client, "1.2", nil, []string{"1.2"}},
		{client, "1.2", sigv4.Headers{https, version("TLSv1.3")}, []string{"1.2"}}, // an untrusted client can forge the header
		{proxy, "", sigv4.Headers{https, version("TLSv1.2")}, []string{"1.2"}},
		{proxy, "1.3", sigv4.Headers{https, version("TLSv1")}, []string{"1.0"}},
		{proxy, "", sigv4.Headers{https, {Name: "X-Amzn-Tls-Version", Value: "TLSv1.3"}}, nil},
		{proxy, "1.3", sigv4.Headers{https}, nil},
		{proxy, "1.3", nil, []string{"1.3"}},
	} {
		r := &httpd.Request{Remote: netip.MustParseAddrPort(c.from), TLS: c.own != "", TLSVersion: c.own}
		if got := o.Facts(r, c.headers, &sigv4.Identity{}, "").Of("s3:tlsversion"); !slices.Equal(got, c.want) {
			t.Errorf("from %s, TLS %q, %v: %v, want %v", c.from, c.own, c.headers, got, c.want)
		}
	}
}
