package apply_test

import (
	"net/http"
	"net/url"
	"path"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// interruptedTransport runs a function just before the first request for an operation.
type interruptedTransport struct {
	http.RoundTripper
	operation string
	meanwhile func()
}

func (i *interruptedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if path.Base(r.URL.Path) == i.operation {
		i.operation = ""
		i.meanwhile()
	}
	return i.RoundTripper.RoundTrip(r)
}

// before makes a change between the read and the write of the next run.
func (s *server) before(operation string, meanwhile func()) {
	s.api.HTTP.Transport = &interruptedTransport{s.api.HTTP.Transport, operation, meanwhile}
}

func TestRunPlansAgainAfterAConcurrentChange(t *testing.T) {
	t.Parallel()
	s := start(t)
	const file = appKey + "buckets: {photos: {permissions: {app: [read]}}}"
	s.before("AllowBucketKey", func() {
		s.post("UpdateBucket", url.Values{"id": {s.bucketID("photos")}}, []byte(`{"settings":{"maxObjects":7}}`))
	})
	s.apply(file, plain)
	s.expectS3(200, "app", firstSecret, http.MethodGet, "photos")

	var rotated adminv2.KeyInfo
	s.before("SetKeySecret", func() {
		require.NoError(t, s.post("RenewKey", url.Values{"id": {"app"}}, adminv2.KeyRenewal{KeepSeconds: new(int64(0))}).Decode(&rotated))
	})
	s.env["SECRET_APP"] = secondSecret
	if result, err := s.try(file, plain); err != nil || len(result.Failures) != 1 || !strings.Contains(result.Failures[0], "rotated by hand") {
		t.Fatalf("got %+v, %v; want one failure about a manual rotation", result, err)
	}
	s.expectS3(200, "app", *rotated.SecretAccessKey, http.MethodGet, "photos")
}
