package e2e

import (
	"encoding/binary"
	"flag"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

var deletions = flag.Int("deletions", 10_000, "objects that BenchmarkDeletions deletes")

// deleters is the number of concurrent clients in BenchmarkDeletions.
const deleters = 16

// BenchmarkDeletions deletes many objects as fast as possible. The metrics are the messages to
// block nodes, the CPU time, and the time until the last block is freed. Run the benchmark with
// -benchtime 1x.
func BenchmarkDeletions(b *testing.B) {
	for _, at := range []int{1, 1000} {
		b.Run(fmt.Sprint(at, "-at-once"), func(b *testing.B) {
			c := harness.StartCluster(b, "--meta", "3", "--blocks", "3", "--gateways", "1")
			client := harness.SDK(c.S3[0])
			inParallel(b, *deletions, 1, func(from, _ int) error {
				body := make([]byte, 40<<10) // too large to be stored inline, and highly compressible
				binary.LittleEndian.PutUint64(body, uint64(from))
				return put(b.Context(), client, fmt.Sprint(from), body)
			})

			before, began := usage(b, c), time.Now()
			inParallel(b, *deletions, at, func(from, to int) error { return deleteObjects(b, client, from, to) })
			took := time.Since(began)
			after := usage(b, c)
			freed := after.blocks
			for until := began.Add(15 * time.Minute); after.dropped+after.lost < before.dropped+3**deletions && time.Now().Before(until); {
				time.Sleep(time.Second) // polls other processes
				u := usage(b, c)
				after.dropped, after.lost, freed = u.dropped, u.lost, u.blocks
			}

			n := float64(*deletions)
			b.ReportMetric(n/took.Seconds(), "deletes/s")
			b.ReportMetric(float64(after.messages-before.messages)/3/n, "messages/delete/node")
			b.ReportMetric(float64((after.gateway-before.gateway).Microseconds())/n, "gateway-cpu-us/delete")
			b.ReportMetric(float64((after.blocks-before.blocks).Microseconds())/3/n, "node-cpu-us/delete")
			b.ReportMetric(float64((freed-after.blocks).Microseconds())/3/n, "node-cpu-us/freed")
			b.ReportMetric(float64(3**deletions-(after.dropped-before.dropped)), "left")
			b.ReportMetric(float64(after.lost-before.lost), "hints-lost")
			b.ReportMetric(time.Since(began).Seconds(), "s/until-free")
		})
	}
}

// inParallel calls the given function concurrently for the indexes 0 to n-1, in batches of the
// given size.
func inParallel(b *testing.B, n, at int, work func(from, to int) error) {
	b.Helper()
	next := make(chan int)
	var wg sync.WaitGroup
	for range deleters {
		wg.Go(func() {
			for from := range next {
				if err := work(from, min(from+at, n)); err != nil {
					b.Error(err)
				}
			}
		})
	}

	for from := 0; from < n; from += at {
		next <- from
	}
	close(next)
	wg.Wait()
	if b.Failed() {
		b.FailNow()
	}
}

func deleteObjects(b *testing.B, c *s3.Client, from, to int) error {
	bucket := aws.String(harness.Bucket)
	if to-from == 1 {
		_, err := c.DeleteObject(b.Context(), &s3.DeleteObjectInput{Bucket: bucket, Key: aws.String(fmt.Sprint(from))})
		return err
	}

	var keys []types.ObjectIdentifier
	for i := from; i < to; i++ {
		keys = append(keys, types.ObjectIdentifier{Key: aws.String(fmt.Sprint(i))})
	}

	out, err := c.DeleteObjects(b.Context(), &s3.DeleteObjectsInput{Bucket: bucket, Delete: &types.Delete{Objects: keys, Quiet: aws.Bool(true)}})
	if err == nil && len(out.Errors) > 0 {
		return fmt.Errorf("%d objects were not deleted: %s", len(out.Errors), aws.ToString(out.Errors[0].Message))
	}
	return err
}

// The type `used` holds a cluster's cumulative counters. All fields except `gateway` are sums over
// the block nodes.
type used struct {
	messages, dropped, lost int
	gateway, blocks         time.Duration
}

func usage(b *testing.B, c *harness.Cluster) (u used) {
	b.Helper()
	for _, p := range c.Processes {
		switch p.Service {
		case "gateway":
			u.gateway += processorTime(b, p.PID)
		case "blocks":
			u.blocks += processorTime(b, p.PID)
			u.messages += total(b, p, `hangar_nats_messages_total{direction="in"}`)
			u.dropped += total(b, p, "hangar_blocks_gc_owners_dropped_total")
			u.lost += total(b, p, "hangar_blocks_gc_hints_lost_total")
		}
	}
	return u
}

// total is the value of a process's metric, summed over its labels.
func total(b *testing.B, p harness.ClusterProcess, name string) (sum int) {
	b.Helper()
	resp, err := http.Get("http://" + p.Ops + "/metrics")
	require.NoError(b, err)
	defer resp.Body.Close()

	text, err := io.ReadAll(resp.Body)
	require.NoError(b, err)
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, name); ok {
			value, err := strconv.ParseFloat(strings.Fields(rest)[len(strings.Fields(rest))-1], 64)
			require.NoError(b, err)
			sum += int(value)
		}
	}
	return sum
}
