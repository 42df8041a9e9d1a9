package localca

import "testing"

func TestTrustCommandQuotesThePath(t *testing.T) {
	const install = " /usr/local/share/ca-certificates/hangar.crt && sudo update-ca-certificates"
	for _, c := range []struct{ system, ca, want string }{
		{"linux", "/var/lib/hangar/tls/ca.crt", "sudo cp /var/lib/hangar/tls/ca.crt" + install},
		{"linux", "/mnt/Ann's disk/$x/ca.crt", `sudo cp '/mnt/Ann'\''s disk/$x/ca.crt'` + install},
		{"windows", `C:\hangar\ca.crt`, `certutil -addstore Root C:\hangar\ca.crt`},
		{"windows", `C:\My Data\ca.crt`, `certutil -addstore Root "C:\My Data\ca.crt"`},
	} {
		if got := trustCommand(c.system, c.ca); got != c.want {
			t.Errorf("%s: got %s, want %s", c.system, got, c.want)
		}
	}
}
