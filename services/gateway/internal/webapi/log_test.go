package webapi_test

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/shared/domain/fault"
)

func TestErrorLogNamesClientBehindTrustedProxy(t *testing.T) {
	for peer, want := range map[string]string{"10.0.0.1:7": "remote=198.51.100.9:0", "192.0.2.1:7": "remote=192.0.2.1:7"} {
		var log strings.Builder
		o := webapi.Options{TrustedProxies: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}, Log: slog.New(slog.NewTextHandler(&log, nil))}
		o.Fill()

		r := &httpd.Request{Remote: netip.MustParseAddrPort(peer), Headers: []httpd.Field{{Name: "X-Forwarded-For", Value: "198.51.100.9"}}}
		var response webapi.Error
		response.Status = http.StatusServiceUnavailable
		o.LogFailure(t.Context(), r, &response, errors.New("no quorum"))
		if !strings.Contains(log.String(), want) {
			t.Errorf("request from %s: got the log %q, want %s", peer, log.String(), want)
		}
	}
}

func TestTimeoutIsLoggedUnlessTheClientHasLeft(t *testing.T) {
	stalled := fault.Wrap(fault.Unavailable, context.Canceled, "the metadata nodes did not answer in time")
	for _, clientLeft := range []bool{false, true} {
		var log strings.Builder
		o := webapi.Options{Log: slog.New(slog.NewTextHandler(&log, nil))}
		o.Fill()

		ctx, cancel := context.WithCancel(t.Context())
		if clientLeft {
			cancel()
		}
		var response webapi.Error
		response.Status = http.StatusServiceUnavailable
		o.LogFailure(ctx, &httpd.Request{}, &response, stalled)
		cancel()

		if logged := strings.Contains(log.String(), "level=ERROR"); logged == clientLeft {
			t.Errorf("client left %t: got an error in the log %t, want %t", clientLeft, logged, !clientLeft)
		}
	}
}
