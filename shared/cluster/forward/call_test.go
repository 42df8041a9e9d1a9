package forward

import (
	"net/http"
	"net/netip"
	"testing"
)

func TestOnlySignedCallsAreAccepted(t *testing.T) {
	s, c := NewSecret(), Client{Addr: netip.IPv6Loopback()}
	if !s.IsCall(s.Sign(c, callMethod, "q"), "q") {
		t.Error("a call is refused")
	}

	for name, header := range map[string]string{
		"no signature":        "",
		"a browser's request": s.Sign(c, http.MethodPost, "q"),
		"another argument":    s.Sign(c, callMethod, "other"),
		"another secret":      NewSecret().Sign(c, callMethod, "q"),
	} {
		if s.IsCall(header, "q") {
			t.Errorf("%s is accepted", name)
		}
	}
}
