package standalone

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/services/internal/datadir"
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

// TestSecretsInTheLog: the log has a secret once, when it was just made up.
func TestSecretsInTheLog(t *testing.T) {
	access := datadir.Access{S3Endpoint: "http://e", AccessKey: "GK1", SecretKey: "very-secret", AdminEndpoint: "http://a"}
	for _, first := range []bool{true, false} {
		for _, chosen := range []string{"", "very-secret"} {
			var out strings.Builder
			s := &server{c: Config{Out: &out, Dir: "d", SecretKey: chosen}}
			s.announce(access, first)
			if got, want := strings.Contains(out.String(), "very-secret"), first && chosen == ""; got != want {
				t.Errorf("first start %t, chosen %q: secret printed %t", first, chosen, got)
			}
		}
	}
}
