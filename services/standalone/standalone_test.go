package standalone

import (
	"testing"
)

func TestEndpoint(t *testing.T) {
	for addr, want := range map[string]string{
		":3900": "http://127.0.0.1:3900", "0.0.0.0:3900": "http://127.0.0.1:3900", "[::]:3900": "http://127.0.0.1:3900",
		"10.1.2.3:80": "http://10.1.2.3:80", "[::1]:3900": "http://[::1]:3900", "store.lan:1": "http://store.lan:1",
	} {
		if got := endpoint(false, addr); got != want {
			t.Errorf("%s: %s, want %s", addr, got, want)
		}
	}
	if got := endpoint(true, ":3900"); got != "https://127.0.0.1:3900" {
		t.Errorf("with TLS: %s", got)
	}
}
