package apply_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// permissionRequests counts the requests that change permissions.
type permissionRequests struct {
	http.RoundTripper
	count int
}

func (p *permissionRequests) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.HasSuffix(r.URL.Path, "BucketKey") {
		p.count++
	}
	return p.RoundTripper.RoundTrip(r)
}

func TestPermissionsChangeInBatches(t *testing.T) {
	t.Parallel()
	s := start(t)
	requests := &permissionRequests{RoundTripper: s.api.HTTP.Transport}
	s.api.HTTP.Transport = requests
	keys, permissions, id := "keys:\n", "buckets:\n shared:\n  permissions:\n", ""
	for i := range 130 { // 126 such ids fit into a batch
		id = fmt.Sprintf("user%0124d", i)
		keys += " " + id + ": {secret: {env: SECRET_APP}}\n"
		permissions += "   " + id + ": [read]\n"
	}

	s.apply(keys+permissions, plain)
	s.expectS3(200, id, firstSecret, http.MethodGet, "shared")
	s.apply(keys+"buckets: {shared: {}}", prune)
	s.expectS3(403, id, firstSecret, http.MethodGet, "shared")
	if requests.count != 4 {
		t.Errorf("%d requests, want two to grant and two to revoke", requests.count)
	}
}
