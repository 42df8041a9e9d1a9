package admin_test

import (
	"context"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/host"
	"hangar.example/hangar.git/internal/lifecycle/lifecycletest"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

var dateClock sync.Once

// onFakeClock runs a test that waits for timeouts or schedules. Its site has no webhooks, and is
// reached over in-memory connections. The test must not be parallel.
func onFakeClock(t *testing.T, test func(*testing.T, *site)) {
	t.Helper()
	// The first response starts fasthttp's goroutine for the Date header. It never ends, so it has to
	// start outside the bubble.
	dateClock.Do(func() {
		t.Run("first response", func(t *testing.T) { start(t).call("GET", "/health", nil) })
	})

	rpctest.OnFakeClock(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Hour) }) // lets the stopped servers' goroutines end
		network := new(lifecycletest.Network)
		s := &site{t: t, host: host.Host{Network: network}}
		s.client.Transport = &http.Transport{
			DialContext:       func(ctx context.Context, _, addr string) (net.Conn, error) { return network.Dial(ctx, addr) },
			DisableKeepAlives: true,
		}
		s.serve(admin.Config{})
		test(t, s)
	})
}
