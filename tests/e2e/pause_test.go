package e2e

import (
	"net/http"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/tests/harness"
)

// TestUploadAfterAPause checks that an upload with Expect: 100-continue succeeds without a retry on
// a connection that was idle for longer than the stall timeout.
func TestUploadAfterAPause(t *testing.T) {
	t.Parallel()
	const stall = time.Second
	s := harness.Start(t, "HANGAR_S3_STALL_TIMEOUT="+stall.String())
	connections := &http.Transport{MaxConnsPerHost: 1, ExpectContinueTimeout: time.Minute}
	defer connections.CloseIdleConnections()

	c := harness.SDK(s.S3, func(o *s3.Options) {
		o.HTTPClient, o.Retryer = &http.Client{Transport: connections}, aws.NopRetryer{}
		o.ContinueHeaderThresholdBytes = 1
	})
	ctx := harness.Context(t)

	for i := range 3 {
		if err := put(ctx, c, uniqueKey(t), content(uint64(i), 100<<10)); err != nil {
			t.Fatalf("upload %d: %v", i+1, err)
		}
		time.Sleep(3 * stall / 2) // the idle time under test
	}
}
