package geo

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/tests/harness/netns"
)

// BenchmarkHomes prints the table of uploads in docs/operations/geo.md: seconds, and how many times
// that is of what the line alone needs for the content. Run it with -benchtime 1x.
func BenchmarkHomes(b *testing.B) {
	const photo, item = 5_000_000, 500_000
	h := joinHomes(b)
	at, seed := h.all[0], 0
	upload := func(b *testing.B, name string, mbit int64, clients, size int, store func(key, content string) error) {
		contents := make([]string, clients)
		for i := range contents {
			seed++
			contents[i] = noise(seed, size)
		}
		for h.traffic(time.Second/2) > 10_000 { // the last copies of earlier uploads
		}
		var uploading sync.WaitGroup
		before, began := h.net.Carried(at.Zone()), time.Now()
		for i, content := range contents {
			uploading.Go(func() {
				if err := store(fmt.Sprint(seed, "-", i), content); err != nil {
					b.Error(err)
				}
			})
		}
		uploading.Wait()
		took, bytes := time.Since(began).Seconds(), float64(clients*size)
		load, _ := os.ReadFile("/proc/loadavg") // it is only shown
		fmt.Printf("%2d Mbit/s  %-22s %6.2f s  %.2f of the line's time  %.2f bytes a byte  load %.5s\n",
			mbit, name, took, took/(bytes*8/1e6/float64(mbit)), float64(h.net.Carried(at.Zone())-before)/bytes, load)
	}
	object := func(key, content string) error { return put(b.Context(), at.s3, key, content) }
	for _, mbit := range []int64{20, 10, 5, 2} {
		b.Run(fmt.Sprintf("%dMbit", mbit), func(b *testing.B) {
			h.lines(mbit)
			upload(b, "first photo", mbit, 1, photo, object)
			if mbit == 20 { // the first two go to different homes, each on new connections
				upload(b, "second photo", mbit, 1, photo, object)
				upload(b, "third photo", mbit, 1, photo, object)
			}
			upload(b, "four photos", mbit, 4, photo, object)
			upload(b, "four items", mbit, 4, item, func(key, value string) error { return at.insert(b.Context(), key, value) })
			upload(b, "64 objects of 30 KB", mbit, 64, 30_000, object)
			h.net.Cut(h.all[2].Zone(), netns.Everyone)
			upload(b, "photo, a home just cut", mbit, 1, photo, object)
			upload(b, "photo, a home away", mbit, 1, photo, object)
			h.lines(0)
			h.net.Heal()
			eventually(b, "the third home is back", func(ctx context.Context) error { return put(ctx, h.all[2].s3, "back", "again") })
			time.Sleep(10 * time.Second) // it fetches what it has missed
			b.ReportMetric(0, "ns/op")
		})
	}
}

// BenchmarkIdleHome measures what the busiest of three idle homes sends and receives, with the
// headers of IP and TCP. It takes a quarter of an hour.
func BenchmarkIdleHome(b *testing.B) {
	const settle, window = 5 * time.Minute, 10 * time.Minute // replicas compare once in that time
	h := joinHomes(b)
	for i := range 500 {
		if err := put(b.Context(), h.all[0].s3, fmt.Sprint(i), noise(i, 40_000)); err != nil {
			b.Fatal(err)
		}
	}
	time.Sleep(settle)
	b.ReportMetric(float64(h.traffic(window))*float64(24*time.Hour/window)/1e6, "MB/day")
	b.ReportMetric(0, "ns/op")
}

// BenchmarkSilentHome measures how long the control state cannot be changed after a home was cut
// off without a word. Each home is cut off in turn, so the leader is among them.
func BenchmarkSilentHome(b *testing.B) {
	h := joinHomes(b)
	var took []string
	for i := range 9 {
		time.Sleep(15*time.Second + time.Duration(i)*220*time.Millisecond) // all is at rest, at any phase of the pulse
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
