package e2e

import (
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// BenchmarkExpiration runs a lifecycle rule that expires 1 % of the objects, on buckets of several
// sizes. The metrics are the duration and CPU time of a lifecycle pass, and the latency of
// concurrent requests. Run the benchmark with -benchtime 1x; filling the largest bucket takes
// minutes.
func BenchmarkExpiration(b *testing.B) {
	for _, objects := range []int{100_000, 1_000_000, 10_000_000} {
		b.Run(fmt.Sprint(objects), func(b *testing.B) {
			s := harness.Start(b)
			var bucket struct{ ID string }
			s.AdminCall(http.MethodGet, "/v2/GetBucketInfo?globalAlias="+harness.Bucket, nil, &bucket)
			s.Stop()
			fill := exec.Command("go", "run", "./services/meta/cmd/fill", "-data", filepath.Join(s.Dir, "meta"), "-bucket", bucket.ID, "-objects", fmt.Sprint(objects))
			fill.Dir = harness.Root(b)
			if out, err := fill.CombinedOutput(); err != nil {
				b.Fatalf("%v: %s", err, out)
			}

			s.Restart()
			for b.Loop() {
				expire(b, s, objects)
			}
		})
	}
}

// expire runs and measures one lifecycle pass that deletes objects older than 30 days.
func expire(b *testing.B, s *harness.Server, objects int) {
	ctx, cancel := context.WithTimeout(b.Context(), time.Hour)
	defer cancel()

	c := harness.SDK(s.S3)
	_, err := c.PutBucketLifecycleConfiguration(ctx, &s3.PutBucketLifecycleConfigurationInput{Bucket: aws.String(harness.Bucket), LifecycleConfiguration: &types.BucketLifecycleConfiguration{Rules: []types.LifecycleRule{
		{ID: aws.String("old"), Status: types.ExpirationStatusEnabled, Filter: &types.LifecycleRuleFilter{}, Expiration: &types.LifecycleExpiration{Days: aws.Int32(30)}},
	}}})
	require.NoError(b, err)
	beside := 0

	requests := func(until func() bool) []time.Duration {
		var took []time.Duration
		for ; !until(); beside++ {
			began := time.Now()
			require.NoError(b, put(ctx, c, fmt.Sprint("beside/", beside), []byte("x")))
			took = append(took, time.Since(began))
		}
		slices.Sort(took)
		return took
	}

	began := time.Now()
	alone := requests(func() bool { return time.Since(began) > 10*time.Second })
	spent := processorTime(b, s.PID())
	s.AdminCall(http.MethodPost, "/v2/LaunchRepairOperation?node=*", map[string]any{"repairType": "lifecycle"}, nil)
	began = time.Now()
	looked := began

	with := requests(func() bool {
		if time.Since(looked) < time.Second {
			return false
		}
		looked = time.Now()
		var bucket struct{ Objects int }
		s.AdminCall(http.MethodGet, "/v2/GetBucketInfo?globalAlias="+harness.Bucket, nil, &bucket)
		return bucket.Objects == objects-objects/100+beside || ctx.Err() != nil
	})

	require.NoError(b, ctx.Err())
	b.ReportMetric(time.Since(began).Seconds(), "s/pass")
	b.ReportMetric((processorTime(b, s.PID()) - spent).Seconds(), "cpu-s/pass")
	b.ReportMetric(float64(len(with)), "puts-beside")
	for name, took := range map[string][]time.Duration{"alone": alone, "beside": with} {
		b.ReportMetric(float64(took[len(took)/2].Microseconds())/1000, "p50-"+name+"-ms")
		b.ReportMetric(float64(took[len(took)*99/100].Microseconds())/1000, "p99-"+name+"-ms")
	}
}
