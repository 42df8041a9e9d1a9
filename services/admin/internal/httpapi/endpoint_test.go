package httpapi

import "testing"

func TestWildcardEndpointTakesTheClientsHost(t *testing.T) {
	for _, c := range []struct{ endpoint, host, want string }{
		{"https://0.0.0.0:4900", "nas.example.org", "https://nas.example.org:4900"},
		{"https://[::]:3900", "fd00::1", "https://[fd00::1]:3900"},
		{"https://0.0.0.0", "[fd00::1]", "https://[fd00::1]"},
		{"https://10.0.0.0:3900", "localhost", "https://10.0.0.0:3900"},
		{"https://s3.example.org", "localhost", "https://s3.example.org"},
		{"", "localhost", ""},
	} {
		if got := replaceWildcard(c.endpoint, c.host); got != c.want {
			t.Errorf("%q seen from %s: got %q, want %q", c.endpoint, c.host, got, c.want)
		}
	}
}
