package e2e

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// BenchmarkEvents measures the server's CPU time for small writes without event notifications, with
// a target that is down, and with a working target. Run the benchmark with -benchtime 2000x.
func BenchmarkEvents(b *testing.B) {
	l := listen(b)
	s := harness.Start(b, "HANGAR_EVENT_TARGETS=orders="+l.URL+" secret;down=http://"+harness.FreeAddr(b))
	ctx, c := b.Context(), harness.SDK(s.S3)
	for _, run := range []struct {
		name string
		to   []types.QueueConfiguration
	}{
		{"nobody", nil},
		{"down", []types.QueueConfiguration{queue("arn:hangar:sqs::down:webhook", "s3:ObjectCreated:*")}},
		{"taken", []types.QueueConfiguration{queue("arn:hangar:sqs::orders:webhook", "s3:ObjectCreated:*")}},
	} {
		b.Run(run.name, func(b *testing.B) {
			require.NoError(b, notify(ctx, c, run.to...))
			var n atomic.Int64
			began := processorTime(b, s.PID())
			b.SetParallelism(8)
			b.RunParallel(func(p *testing.PB) {
				for p.Next() {
					_, err := c.PutObject(ctx, &s3.PutObjectInput{
						Bucket: aws.String(harness.Bucket), Key: aws.String(fmt.Sprint(run.name, "/", n.Add(1))), Body: strings.NewReader("content"),
					})
					if err != nil {
						b.Error(err)
					}
				}
			})
			b.ReportMetric(float64((processorTime(b, s.PID())-began).Microseconds())/float64(b.N), "cpu-µs/op")
		})
	}
}
