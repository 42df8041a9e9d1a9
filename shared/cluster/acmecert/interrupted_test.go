package acmecert

import (
	"context"
	"net/http"
	"strings"
	"testing"
)

// TestStoppedGatewayKeepsTheChallengeType covers the replacement of a gateway during its order, where only
// port 443 is open.
func TestStoppedGatewayKeepsTheChallengeType(t *testing.T) {
	running, stop := context.WithCancel(t.Context())
	defer stop()
	c := newCluster(t, func(_ http.ResponseWriter, r *http.Request) bool {
		if running.Err() != nil || !strings.Contains(r.URL.Path, "order") {
			return false
		}
		stop()
		return true
	})
	c.port80Closed.Store(true)

	stopped := c.manager(TLSALPN01, HTTP01)
	if _, err := stopped.refresh(running, stopped.domains[0]); err == nil {
		t.Fatal("the order was not interrupted")
	}

	c.advance(failurePauses[0])
	successor := c.manager(TLSALPN01, HTTP01)
	c.refresh(successor)
	c.wantWarning(successor, "")
	c.shared(successor)
}
