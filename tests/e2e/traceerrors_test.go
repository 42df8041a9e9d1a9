package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestSuccessfulRequestsLeaveNoErrorSpan sends 1,000 requests to a cluster with three replicas.
// Requests to the slowest replica are canceled along the way, and must not be traced as errors. A
// request that really fails must be traced as an error.
func TestSuccessfulRequestsLeaveNoErrorSpan(t *testing.T) {
	t.Parallel()
	const clients, rounds, requestsPerRound = 8, 25, 5
	c := collect(t)
	cluster := harness.StartClusterOn(t, t.TempDir(), append(c.env(), "OTEL_BSP_MAX_QUEUE_SIZE=100000"), "--meta", "3", "--blocks", "3", "--gateways", "1")
	ctx := harness.Context(t)
	client := harness.SDK(cluster.S3[0])
	var wg sync.WaitGroup
	for i := range clients {
		wg.Go(func() {
			for round := range rounds {
				size := []int{100, 40 << 10}[round%2] // stored in the row, and in a block
				if err := objectLifetime(ctx, client, fmt.Sprintf("%d/%d", i, round), content(uint64(i*rounds+round), size)); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	if t.Failed() {
		return
	}
	var succeeded [][]span
	require.Eventually(t, "the traces arrive", func() error {
		if succeeded = successfulTraces(c); len(succeeded) < clients*rounds*requestsPerRound {
			return fmt.Errorf("%d so far", len(succeeded))
		}
		return nil
	})
	for _, trace := range succeeded {
		for _, s := range trace {
			if s.failed && !reallyTimedOut(s, trace) {
				t.Errorf("a successful request has a span with an error: %+v", s)
			}
		}
	}

	for _, name := range []string{"meta-1", "meta-2", "meta-3"} {
		cluster.Signal(name, syscall.SIGKILL)
	}
	_, err := client.GetObjectTagging(ctx, &s3.GetObjectTaggingInput{Bucket: aws.String(harness.Bucket), Key: aws.String("k")},
		func(o *s3.Options) { o.Retryer = aws.NopRetryer{} })
	if failure, ok := errors.AsType[*awshttp.ResponseError](err); !ok || failure.HTTPStatusCode() != http.StatusServiceUnavailable {
		t.Fatalf("without metadata nodes: %v", err)
	}
	require.Eventually(t, "the failed request is traced as an error", func() error {
		all := slices.Concat(c.named("s3.GetObjectTagging")...)
		if !slices.ContainsFunc(all, func(s span) bool { return s.failed && s.parent == "" }) {
			return fmt.Errorf("spans so far: %+v", all)
		}
		return nil
	})
}

// reallyTimedOut reports whether a failed span hit a deadline. A replica on an overloaded machine
// can hit a deadline, and the span is then correctly marked as an error. The shortest deadline
// belongs to one round of metadata requests: one second, of which a replica gets 95 %.
func reallyTimedOut(failed span, trace []span) bool {
	kind := failed.attrs["error.type"]
	return (kind == "unavailable" || kind == "indeterminate") &&
		slices.ContainsFunc(trace, func(s span) bool { return failed.end-s.start >= 900*time.Millisecond })
}

// objectLifetime sends five requests: it writes, reads, inspects, lists and deletes an object.
func objectLifetime(ctx context.Context, c *s3.Client, key string, body []byte) error {
	bucket := aws.String(harness.Bucket)
	if err := put(ctx, c, key, body); err != nil {
		return err
	}

	got, err := get(ctx, c, key)
	if err != nil {
		return err
	}
	if !bytes.Equal(got, body) {
		return fmt.Errorf("%s was read back with other content", key)
	}
	if _, err := c.HeadObject(ctx, &s3.HeadObjectInput{Bucket: bucket, Key: &key}); err != nil {
		return err
	}

	if _, err := c.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: bucket}); err != nil {
		return err
	}
	_, err = c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: bucket, Key: &key})
	return err
}

// successfulTraces returns the traces of the requests of objectLifetime that got a 2xx status.
func successfulTraces(c *spans) (found [][]span) {
	for _, op := range []string{"PutObject", "GetObject", "HeadObject", "ListObjectsV2", "DeleteObject"} {
		for _, trace := range c.named("s3." + op) {
			if slices.ContainsFunc(trace, func(s span) bool {
				status := s.attrs["http.response.status_code"]
				return status == "200" || status == "204"
			}) {
				found = append(found, trace)
			}
		}
	}
	return found
}
