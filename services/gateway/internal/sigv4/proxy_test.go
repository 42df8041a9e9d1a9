package sigv4

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestSignedHeadersThatProxiesChange(t *testing.T) {
	v := Verifier{Service: "s3", Secret: func(string) (string, error) { return "secret", nil }}
	for _, c := range []struct {
		signed, arrived Headers
		refusal         string
	}{
		{Headers{{"Expect", "100-continue"}}, nil, ""},
		{Headers{{"Content-Length", "0"}, {"Accept-Encoding", "identity"}}, Headers{{"Accept-Encoding", "gzip, br"}}, ""},
		{Headers{{"Transfer-Encoding", "chunked"}}, Headers{{"Content-Length", "5"}}, ""},
		{Headers{{"Content-Length", "0"}}, Headers{{"Transfer-Encoding", "chunked"}}, "them: content-length."},
		{Headers{{"Content-Length", "0"}}, Headers{{"Content-Length", "5"}}, "does not match"},
		{Headers{{"Content-Length", "5"}}, nil, "them: content-length."},
		{Headers{{"Accept-Encoding", "zstd"}}, Headers{{"Accept-Encoding", "gzip, br"}}, "them: accept-encoding."},
		{Headers{{"Range", "bytes=0-1"}, {"x-amz-meta-a_b", "c"}}, nil, "them: range, x-amz-meta-a_b."},
	} {
		r := &Request{Method: "PUT", RawPath: "/b/k", Host: "s3.example.org", Headers: c.signed}
		Signer{"key", "secret", "region", "s3"}.Sign(r, UnsignedPayload, time.Now())
		r.Headers = append(r.Headers[len(c.signed):], c.arrived...)
		if _, err := v.Verify(r); (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%+v: got %v, want the refusal %q", c, err, c.refusal)
		}
	}
}

func TestProxyHint(t *testing.T) {
	for _, c := range []struct {
		host    string
		http10  bool
		headers Headers
		want    bool
	}{
		{"127.0.0.1:3900", false, nil, false}, // a client on this machine with a wrong key
		{"hangar:3900", false, nil, false},
		{"127.0.0.1:3900", true, nil, true}, // nginx with proxy_pass alone
		{"hangar", true, nil, true},
		{"hangar:3900", false, Headers{{"x-forwarded-for", "192.0.2.1"}}, true},
		{"[::1]:3900", false, Headers{{"Via", "1.1 proxy"}}, true},
		{"10.0.0.5", false, Headers{{"X-Real-IP", "192.0.2.1"}}, true},
		{"s3.example.org", true, Headers{{"X-Forwarded-For", "192.0.2.1"}}, false},
		{"s3.internal.example.org", false, Headers{{"X-Forwarded-Host", "s3.example.org"}}, true},
		{"127.0.0.1:3900", false, Headers{{"X-Forwarded-Host", "127.0.0.1:8080"}}, true},
		{"127.0.0.1:8080", false, Headers{{"X-Forwarded-Host", "127.0.0.1:8080"}, {"X-Forwarded-For", "127.0.0.1"}}, false},
		{"s3.example.org:8443", false, Headers{{"X-Forwarded-Host", "S3.example.org, inner"}}, false},
	} {
		hint := proxyHint(&Request{Host: c.host, HTTP10: c.http10, Headers: c.headers})
		if strings.Contains(hint, "'Host: "+c.host+"'; if the client uses another address") != c.want {
			t.Errorf("Host %s, HTTP/1.0 %t, %v: %q", c.host, c.http10, c.headers, hint)
		}
	}
}

func TestHintsForThePortAndThePath(t *testing.T) {
	v := Verifier{Service: "s3", Secret: func(string) (string, error) { return "secret", nil }}
	for _, c := range []struct {
		name, host, path string
		proxied          bool
		want             string
	}{
		{"dropped port", "s3.example.org", "/s3/b/a//k", true, "$http_host"},
		{"removed prefix", "s3.example.org:8443", "/b/a//k", true, "remove a prefix"},
		{"merged slashes", "s3.example.org:8443", "/s3/b/a/k", true, "merge its slashes"},
		{"no proxy", "s3.example.org:8443", "/b/k", false, "signing method."},
	} {
		r := &Request{Method: "GET", RawPath: "/s3/b/a//k", Host: "s3.example.org:8443"}
		Signer{"key", "secret", "region", "s3"}.Sign(r, UnsignedPayload, time.Now())
		r.Host, r.RawPath, r.HTTP10 = c.host, c.path, c.proxied
		_, err := v.Verify(r)
		if !errors.Is(err, ErrSignatureDoesNotMatch) || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "proxy") != c.proxied {
			t.Errorf("%s: got %v, want a mismatch with %q", c.name, err, c.want)
		}
	}
}
