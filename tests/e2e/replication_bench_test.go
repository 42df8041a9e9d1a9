package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// BenchmarkReplication measures the server's CPU time for a small write to a versioned bucket:
// without replication targets, with targets that hang, and with a working target. Run the benchmark
// with -benchtime 2000x.
func BenchmarkReplication(b *testing.B) {
	s, target := harness.Start(b), harness.Start(b)
	ctx, c, there := b.Context(), harness.SDK(s.S3), harness.SDK(target.S3)
	buckets := 0
	create := func(c *s3.Client) (name string) {
		buckets++
		name = fmt.Sprint("bucket-", buckets)
		_, err := c.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &name})
		require.NoError(b, err)
		on := &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled}
		_, err = c.PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{Bucket: &name, VersioningConfiguration: on})
		require.NoError(b, err)
		return name
	}

	for _, run := range []struct {
		name    string
		targets int
		hang    bool
	}{{"none", 0, false}, {"one-hangs", 1, true}, {"ten-hang", 10, true}, {"one-copies", 1, false}} {
		bucket, w := create(c), newWire(b, target.S3)
		var info struct{ ID string }
		s.AdminCall(http.MethodGet, "/v2/GetBucketInfo?globalAlias="+bucket, nil, &info)
		for range run.targets {
			s.AdminCall(http.MethodPost, "/v2/SetReplicationTarget?bucketId="+info.ID, map[string]any{
				"url": w.URL + "/" + create(there), "accessKeyId": harness.AccessKey, "secretAccessKey": harness.SecretKey, "rule": struct{}{},
			}, nil)
		}

		if run.hang {
			w.disturb(func(http.ResponseWriter, *http.Request) bool { <-ctx.Done(); return true })
		}
		var n atomic.Int64
		b.Run(run.name, func(b *testing.B) {
			began := processorTime(b, s.PID())
			b.SetParallelism(8)
			b.RunParallel(func(p *testing.PB) {
				for p.Next() {
					if _, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: aws.String(fmt.Sprint(n.Add(1))), Body: strings.NewReader("content")}); err != nil {
						b.Error(err)
					}
				}
			})

			if run.targets > 0 && !run.hang {
				awaitTarget(b, s.Admin, bucket, "current", func(status targetStatus) bool { return status.State == "current" })
			}
			b.ReportMetric(float64((processorTime(b, s.PID())-began).Microseconds())/float64(b.N), "cpu-µs/op")
		})
	}
}
