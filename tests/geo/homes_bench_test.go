package geo

import (
	"context"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/geo"
	"hangar.example/hangar.git/tests/harness/netns"
)

// The constant `settle` is how long a cluster needs to become idle after uploads. Usage counters
// are stored after 5 minutes, and reach the control state after 10 minutes. After that change,
// processes poll the control state more often for a while.
const settle = 15 * time.Minute

// BenchmarkIdleHome measures the traffic of the busiest of three idle sites, including IP and TCP
// headers, and fails if a site writes to its data directory. The measurement lasts for
// HANGAR_LENGTH or ten minutes, so that every periodic exchange occurs at least once.
func BenchmarkIdleHome(b *testing.B) {
	window := harness.Length(b, 10*time.Minute)
	h := joinHomes(b)
	h.all[0].retry("worker", "set", "maintenance-window", time.Now().Add(-time.Hour).Format("15:04")) // keeps maintenance out of the measurement
	for i := range 500 {
		if err := put(b.Context(), h.all[0].s3, fmt.Sprint(i), noise(i, 40_000)); err != nil {
			b.Fatal(err)
		}
	}

	time.Sleep(settle)
	began := time.Now()
	b.ReportMetric(float64(h.traffic(window))*24/window.Hours()/1e6, "MB/day")
	b.ReportMetric(0, "ns/op")
	for _, at := range h.all {
		at.unchangedSince(began)
	}
}

// BenchmarkIdleProcesses is like BenchmarkIdleHome, with a separate process for each service.
func BenchmarkIdleProcesses(b *testing.B) {
	window := harness.Length(b, 10*time.Minute)
	c := geo.Start(b, geo.Options{Link: netns.Link{Delay: lineDelay}})
	for i := range 500 {
		eventually(b, "storing an object", func(ctx context.Context) error { return put(ctx, c.S3(1), fmt.Sprint(i), noise(i, 40_000)) })
	}
	time.Sleep(settle)
	b.ReportMetric(float64(traffic(c.Net, window, c.Zone(1), c.Zone(2), c.Zone(3)))*24/window.Hours()/1e6, "MB/day")
	b.ReportMetric(0, "ns/op")
}

// unchangedSince fails the test if any file in the data directory was modified after the given
// time.
func (h *home) unchangedSince(began time.Time) {
	err := filepath.Walk(h.Dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil && info.ModTime().After(began) {
			h.t.Errorf("%s was written after %v of idleness", path, info.ModTime().Sub(began))
		}
		return err
	})
	if err != nil {
		h.t.Error(err)
	}
}

// BenchmarkLimitedRepair measures a site's inbound traffic, including IP and TCP headers, while the
// site repairs missed blocks under a limit of 2 MiB/s. The measurement lasts for HANGAR_LENGTH or
// two minutes. Run the benchmark with -benchtime 1x.
func BenchmarkLimitedRepair(b *testing.B) {
	const limit = 2 << 20
	window := harness.Length(b, 2*time.Minute)
	photos := int(window.Seconds())*limit/photoBytes + 10
	h := joinHomes(b)
	at, away := h.all[0], h.all[2]
	at.retry("zone", "limit", away.Zone(), fmt.Sprintf("%.3fMbit", limit*8/1e6))
	away.Kill()
	for i := range photos {
		eventually(b, "storing a photo", func(ctx context.Context) error { return put(ctx, at.s3, fmt.Sprint(i), noise(i, photoBytes)) })
	}

	h.lines(50)
	away.Launch(nil, "server")
	eventually(b, "the repair begins", func(context.Context) error {
		if bytes := h.traffic(time.Second); bytes < limit/2 {
			return fmt.Errorf("%d bytes a second", bytes)
		}
		return nil
	})

	before := h.net.Brought(away.Zone())
	time.Sleep(window)
	b.ReportMetric(100*float64(h.net.Brought(away.Zone())-before)/window.Seconds()/limit, "%-of-limit")
	b.ReportMetric(0, "ns/op")
}

// BenchmarkSilentHome measures how long the control state is unwritable after a site is partitioned
// without closing its connections. Each site is partitioned in turn, so that one of the partitions
// isolates the Raft leader.
func BenchmarkSilentHome(b *testing.B) {
	h := joinHomes(b)
	var took []string
	for i := range 9 {
		time.Sleep(15*time.Second + time.Duration(i)*220*time.Millisecond) // lets the cluster go idle, and varies the keepalive phase
		h.net.Cut(h.all[i%3].Zone(), netns.Everyone)
		cut, other, try := time.Now(), h.all[(i+1)%3], 0
		eventually(b, "a new bucket", func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
			defer cancel()
			try++
			_, err := other.s3.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: aws.String(fmt.Sprint("bucket-", i, "-", try))})
			return err
		})
		took = append(took, fmt.Sprintf("%.1f", time.Since(cut).Seconds()))
		h.net.Heal()
	}
	b.Log("seconds from the cut to a new bucket:", strings.Join(took, " "))
	b.ReportMetric(0, "ns/op")
}
