package geo

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/tests/harness/geo"
	"hangar.example/hangar.git/tests/harness/netns"
)

// BenchmarkLine measures a link's throughput, and its round-trip time for other traffic, while two
// clients upload continuously. See docs/reference/geo.md.
func BenchmarkLine(b *testing.B) {
	c := geo.Start(b, geo.Options{})
	photo := make([]byte, 5_000_000)
	_, _ = rand.NewChaCha8([32]byte{4}).Read(photo) // never fails
	for _, mbit := range []int64{20, 10, 5} {
		b.Run(fmt.Sprintf("%dMbit", mbit), func(b *testing.B) {
			c.Net.LinkZones(netns.Link{Delay: 15 * time.Millisecond, Rate: mbit * 1e6 / 8})
			for range b.N {
				idle := roundTrip(b, c, 3*time.Second)
				ctx, cancel := context.WithCancel(b.Context())
				var uploading sync.WaitGroup
				var number atomic.Int64
				for range 2 {
					uploading.Go(func() {
						for ctx.Err() == nil {
							n := number.Add(1)
							_ = put(ctx, c.S3(1), fmt.Sprintf("line/%d/%d", mbit, n), string(photo[n:])) // the last upload is canceled
						}
					})
				}

				time.Sleep(3 * time.Second) // until the link is saturated
				before, began := c.Net.Carried(c.Zone(1)), time.Now()
				busy := roundTrip(b, c, 15*time.Second)
				carried := float64(c.Net.Carried(c.Zone(1))-before) * 8 / 1e6 / time.Since(began).Seconds()
				cancel()
				uploading.Wait()
				b.ReportMetric(0, "ns/op") // suppresses the default metric
				b.ReportMetric(float64(idle.Milliseconds()), "idle-ms")
				b.ReportMetric(float64(busy.Milliseconds()), "busy-ms")
				b.ReportMetric(carried, "Mbit/s")
			}
		})
	}
}

// roundTrip measures the median round-trip time from the gateway of zone 1 to the block nodes of
// each other zone, and returns the larger median.
func roundTrip(b *testing.B, c *geo.Cluster, lasts time.Duration) (longest time.Duration) {
	from := c.Process("gateway-1").Host
	for _, name := range []string{"blocks-2", "blocks-3"} {
		var all []time.Duration
		for end := time.Now().Add(lasts / 2); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
			began := time.Now()
			conn, err := from.DialContext(b.Context(), "tcp", c.Process(name).Host.AddrPort(9)) // a closed port: the reset takes one round trip
			if err == nil {
				conn.Close()
			}
			all = append(all, time.Since(began))
		}
		slices.Sort(all)
		longest = max(longest, all[len(all)/2])
	}
	return longest
}
