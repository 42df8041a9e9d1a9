package admin_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/forward"
)

// walkPointInTime checks only the shape of the responses, with a gateway that returns empty pages.
// tests/e2e rewinds, clones and empties through a real gateway.
func walkPointInTime(t *testing.T, s *site, do doing) {
	secret := forward.NewSecret()
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := forward.ServeCall(r.Context(), r.URL.RawQuery, func(context.Context, m) (m, error) { return m{}, nil })
		if err != nil {
			t.Error(err)
		}
		if r.URL.Query().Has("versions") {
			body = []byte("<ListVersionsResult/>")
		}
		w.Header().Set(forward.Header, secret.Receipt(r.Header.Get(forward.Header)))
		w.Write(body)
	}))
	t.Cleanup(gateway.Close)

	hostname, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}

	s.svc.UseGateway(forward.Endpoint{Addrs: []string{gateway.Listener.Addr().String()}, Hostname: hostname, Secret: secret})
	id := do(200, "CreateBucket", "", m{"globalAlias": "rewound"}).json["id"].(string)
	do(200, "UpdateBucket", "?id="+id, m{"settings": m{"versioning": "Enabled"}})
	do(400, "RewindBucket", "", m{"bucketId": id})
	job := do(200, "RewindBucket", "", m{"bucketId": id, "to": time.Now()}).json["job"]
	do(400, "RewindBucket", "", m{"bucketId": id, "undo": job, "to": time.Now()})
	do(404, "RewindBucket", "", m{"bucketId": id, "undo": "unknown"})
	do(200, "ListRewinds", "?bucketId="+id, nil)
	do(200, "CloneBucket", "", m{"bucketId": id, "name": "cloned"})
	do(200, "CloneBucket", "", m{"bucketId": id, "name": "cloned", "finish": true})
	do(409, "CloneBucket", "", m{"bucketId": id, "name": "cloned"})
	do(200, "EmptyBucket", "", m{"bucketId": id})
	do(400, "EmptyBucket", "", m{"bucketId": id, "after": "malformed"})
}
