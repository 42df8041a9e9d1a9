package geo

import (
	"context"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithy "github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/geo"
	"hangar.example/hangar.git/tests/harness/netns"
)

// cutOff checks that a partitioned zone refuses requests with a "cut off" error, serves stale reads
// where the bucket allows them, and accepts writes again once the link is back. BenchmarkCutOff
// measures how soon the zone refuses requests.
func cutOff(t *testing.T, c *geo.Cluster) {
	ctx, home := t.Context(), c.S3(3, impatient)
	photo := make([]byte, 2_500_000)
	_, _ = rand.NewChaCha8([32]byte{4}).Read(photo) // never fails
	plain := aws.String("no-stale-reads")
	if _, err := home.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: plain}); err != nil {
		t.Fatal(err)
	}
	var info struct{ ID string }
	if err := c.Admin(ctx, http.MethodGet, "/v2/GetBucketInfo?globalAlias="+harness.Bucket, nil, &info); err != nil {
		t.Fatal(err)
	}
	allow := map[string]any{"settings": map[string]any{"staleReads": true}}
	if err := c.Admin(ctx, http.MethodPost, "/v2/UpdateBucket?id="+info.ID, allow, nil); err != nil {
		t.Fatal(err)
	}
	for key, content := range map[string]string{"home/photo": string(photo), "home/note": "milk"} {
		if err := put(ctx, c.S3(1), key, content); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, "three copies", func(ctx context.Context) error { return copied(ctx, c) })

	c.Net.Cut(c.Zone(3), netns.Everyone)
	defer c.Net.Heal()
	refused := func(what string, do func() error) {
		t.Helper()
		began := time.Now()
		err := do()
		if !refusedAsCutOff(err) {
			t.Errorf("%s: %v", what, err)
		}
		t.Logf("%s: refused after %v", what, time.Since(began))
	}
	list := func() error {
		_, err := home.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: plain})
		return err
	}
	refused("the first request", list)
	refused("the next", list)
	refused("a photo", func() error { return put(ctx, home, "home/new", string(photo)) })
	refused("a bucket that may be new", func() error {
		_, err := home.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: aws.String("unknown")})
		return err
	})
	for key, want := range map[string]string{"home/photo": string(photo), "home/note": "milk"} {
		if got, err := get(ctx, home, key); err != nil || got != want {
			t.Errorf("%s reads %d bytes at home, %v", key, len(got), err)
		}
	}
	in := &s3.ListObjectsV2Input{Bucket: bucket, Prefix: aws.String("home/")}
	out, err := home.ListObjectsV2(ctx, in)
	if err != nil || len(out.Contents) != 2 || staleSince(out.ResultMetadata).IsZero() {
		t.Errorf("listed %+v at home, %v", out, err)
	}

	// The zone loses power while it is still partitioned.
	processes := []string{"nats-3", "meta-3", "blocks-3", "gateway-3"}
	for _, p := range processes {
		c.Process(p).Kill()
	}
	for _, p := range processes {
		c.Process(p).Start()
	}
	eventually(t, "reading at home after a power failure", func(ctx context.Context) error {
		got, err := get(ctx, home, "home/photo")
		if err == nil && got != string(photo) {
			t.Errorf("the photo has %d bytes after a power failure", len(got))
		}
		return err
	})

	c.Net.Heal()
	began := time.Now()
	eventually(t, "writing at home again", func(ctx context.Context) error { return put(ctx, home, "home/new", "eggs") })
	t.Logf("wrote %v after the line was back", time.Since(began))
	if out, err = home.ListObjectsV2(ctx, in); err != nil || len(out.Contents) != 3 || !staleSince(out.ResultMetadata).IsZero() {
		t.Errorf("listed %+v once the line is back, %v", out, err)
	}
}

func refusedAsCutOff(err error) bool {
	return httpStatus(err) == http.StatusServiceUnavailable && strings.Contains(err.Error(), "cut off")
}

// BenchmarkCutOff measures how long the first request in a partitioned zone waits for its refusal,
// and how long the next request waits.
func BenchmarkCutOff(b *testing.B) {
	c := geo.Start(b, geo.Options{Link: netns.Link{Delay: 10 * time.Millisecond}})
	home := c.S3(3, impatient)
	var first, next time.Duration
	refusal := func() time.Duration {
		began := time.Now()
		if err := put(b.Context(), home, "refused", "x"); !refusedAsCutOff(err) {
			b.Fatal(err)
		}
		return time.Since(began)
	}

	for b.Loop() {
		eventually(b, "writing", func(ctx context.Context) error { return put(ctx, home, "accepted", "x") })
		c.Net.Cut(c.Zone(3), netns.Everyone)
		first += refusal()
		next += refusal()
		c.Net.Heal()
	}

	b.ReportMetric(0, "ns/op")
	b.ReportMetric(first.Seconds()/float64(b.N), "first-s")
	b.ReportMetric(next.Seconds()/float64(b.N), "next-s")
}

// staleSince returns the time in a response's X-Hangar-Stale header, or zero if the response is not
// stale.
func staleSince(m smithy.Metadata) time.Time {
	resp, _ := middleware.GetRawResponse(m).(*smithyhttp.Response)
	if resp == nil {
		return time.Time{}
	}
	since, _ := http.ParseTime(resp.Header.Get("X-Hangar-Stale"))
	return since
}
