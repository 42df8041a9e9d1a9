package geo

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/child"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/netns"
)

const photoBytes, partBytes = 5_000_000, 5 << 20

// BenchmarkHomes prints the upload table of docs/reference/geo.md: the duration of an upload, its
// ratio to the link's raw transfer time, and the link's round-trip time during the upload. Each
// bandwidth gets a new cluster, so the first upload includes connection setup. Run the benchmark
// with -benchtime 1x.
func BenchmarkHomes(b *testing.B) {
	for _, mbit := range []int64{20, 10, 5, 2} {
		b.Run(fmt.Sprintf("%dMbit", mbit), func(b *testing.B) {
			u := newUploader(b, mbit)
			u.measure("first photo", 1, photoBytes, u.object)
			u.measure("second photo", 1, photoBytes, u.object)
			u.measure("third photo", 1, photoBytes, u.object)
			u.measure("four photos", 4, photoBytes, u.object)
			u.measure("two parts", 1, 2*partBytes, u.inParts)
			u.measure("copy of two parts", 1, 2*partBytes, u.copyOf(u.key(0)))
			u.measure("first items of 1 MB", 5, 1_000_000, u.item)
			u.measure("five items of 1 MB", 5, 1_000_000, u.item)
			u.measure("160 objects of 30 KB", 160, 30_000, u.object)
			u.net.Cut(u.all[2].Zone(), netns.Everyone)
			u.measure("photo, a home just cut", 1, photoBytes, u.object)
			u.measure("photo, a home away", 1, photoBytes, u.object)
			u.cutOff()
		})
	}
}

// BenchmarkCrowdedLine checks that no upload fails while many clients share a 1 Mbit/s uplink and
// one site hangs. Run the benchmark with -benchtime 1x.
func BenchmarkCrowdedLine(b *testing.B) {
	for hung := 1; hung <= 2; hung++ {
		b.Run(fmt.Sprintf("home%d", hung+1), func(b *testing.B) {
			u := newUploader(b, 1)
			u.measure("first photo", 1, 1_100_000, u.object)
			u.all[hung].Process.Signal(child.Pause)
			u.measure("8 photos of 1 MB", 8, 1_100_000, u.object)
			u.measure("400 objects of 30 KB", 400, 30_000, u.object)
			u.measure("400 objects of 6 KB", 400, 6_000, u.object)
			u.measure("32 items of 200 KB", 32, 200_000, u.item)
			u.measure("a photo, items, lists", 1, 2*partBytes, u.mixed)
		})
	}
}

// uploader uploads through the first of three sites.
type uploader struct {
	*homes
	b    *testing.B
	mbit int64
	from *home
	seed int // the seed of the latest content
}

func newUploader(b *testing.B, mbit int64) *uploader {
	h := joinHomes(b)
	h.lines(mbit)
	b.Cleanup(func() { b.ReportMetric(0, "ns/op") })
	return &uploader{homes: h, b: b, mbit: mbit, from: h.all[0]}
}

// key returns the object key of a client in the latest measurement.
func (u *uploader) key(client int) string { return fmt.Sprint(u.seed, "-", client) }

// measure lets concurrent clients each store an object of the given size, and prints a row of the
// upload table.
func (u *uploader) measure(name string, clients, size int, store func(key, content string) error) {
	contents := make([]string, clients)
	for i := range contents {
		u.seed++
		contents[i] = noise(u.seed, size)
	}

	for u.traffic(time.Second/2) > 10_000 { // waits until earlier uploads are fully replicated
	}
	var uploading errgroup.Group
	trips := u.roundTrips()
	before, began := u.net.Carried(u.from.Zone()), time.Now()
	for i, content := range contents {
		uploading.Go(func() error { return store(u.key(i), content) })
	}

	if err := uploading.Wait(); err != nil {
		u.b.Fatalf("%s, after %v: %v", name, time.Since(began), err)
	}
	took, bytes := time.Since(began).Seconds(), float64(clients*size)
	carried := float64(u.net.Carried(u.from.Zone()) - before)
	median, high := trips()
	load, _ := os.ReadFile("/proc/loadavg") // only printed, so an error does not matter
	fmt.Printf("%2d Mbit/s  %-22s %6.2f s  %.2f of the line's time  %.2f bytes a byte  round trip %3d / %3d ms  load %.5s\n",
		u.mbit, name, took, took/(bytes*8/1e6/float64(u.mbit)), carried/bytes, median.Milliseconds(), high.Milliseconds(), load)
}

// cutOff partitions the uploading site, and prints how soon a small and a large upload are refused.
func (u *uploader) cutOff() {
	u.net.Cut(u.from.Zone(), netns.Everyone)
	cut := time.Now()
	var uploading sync.WaitGroup
	for _, size := range []int{100, photoBytes} {
		uploading.Go(func() {
			if err := u.object(fmt.Sprint("cut-", size), noise(0, size)); err == nil || !strings.Contains(err.Error(), "cut off") {
				u.b.Errorf("%d bytes while the line is cut: %v", size, err)
			}
			fmt.Printf("%2d Mbit/s  cut off: %d bytes are refused after %.2f s\n", u.mbit, size, time.Since(cut).Seconds())
		})
	}
	uploading.Wait()
}

// roundTrips starts to measure the latency that other applications at the site see, as the
// round-trip time to an idle outside host. The returned function stops the measurement, and returns
// the median and the 90th percentile.
func (u *uploader) roundTrips() (end func() (median, high time.Duration)) {
	ctx, cancel := context.WithCancel(u.b.Context())
	var all []time.Duration
	var measuring sync.WaitGroup
	measuring.Go(func() {
		for tick := time.Tick(250 * time.Millisecond); ctx.Err() == nil; <-tick {
			began := time.Now()
			if conn, err := u.from.DialContext(u.b.Context(), "tcp", u.elsewhere.AddrPort(9)); err == nil { // a closed port: the reset takes one round trip
				conn.Close()
			}
			all = append(all, time.Since(began))
		}
	})

	return func() (_, _ time.Duration) {
		cancel()
		measuring.Wait()
		slices.Sort(all)
		return all[len(all)/2], all[len(all)*9/10]
	}
}

func (u *uploader) object(key, content string) error {
	return put(u.b.Context(), u.from.s3, key, content)
}

func (u *uploader) item(key, value string) error { return u.from.insert(u.b.Context(), key, value) }

// inParts makes a multipart upload with all parts sent concurrently, like real clients.
func (u *uploader) inParts(key, content string) error {
	ctx, c, bucket := u.b.Context(), u.from.s3, aws.String(harness.Bucket)
	up, err := c.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: bucket, Key: &key})
	if err != nil {
		return err
	}

	done := make([]types.CompletedPart, len(content)/partBytes)
	var sending errgroup.Group
	for i := range done {
		sending.Go(func() error {
			number := aws.Int32(int32(i + 1))
			out, err := c.UploadPart(ctx, &s3.UploadPartInput{
				Bucket: bucket, Key: &key, UploadId: up.UploadId, PartNumber: number, Body: strings.NewReader(content[i*partBytes:][:partBytes]),
			})
			if err == nil {
				done[i] = types.CompletedPart{PartNumber: number, ETag: out.ETag}
			}
			return err
		})
	}

	if err := sending.Wait(); err != nil {
		return err
	}
	_, err = c.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
		Bucket: bucket, Key: &key, UploadId: up.UploadId, MultipartUpload: &types.CompletedMultipartUpload{Parts: done},
	})
	return err
}

func (u *uploader) copyOf(source string) func(key, _ string) error {
	return func(key, _ string) error {
		_, err := u.from.s3.CopyObject(u.b.Context(), &s3.CopyObjectInput{
			Bucket: aws.String(harness.Bucket), Key: &key, CopySource: aws.String(harness.Bucket + "/" + source),
		})
		return err
	}
}

// mixed makes a multipart upload while other clients list objects, read the K2V index and store
// small items.
func (u *uploader) mixed(key, content string) error {
	ctx, cancel := context.WithCancel(u.b.Context())
	var clients errgroup.Group
	clients.Go(func() error { defer cancel(); return u.inParts(key, content) })
	for _, request := range []func() error{
		func() error { return u.item(key+"-small", "milk") },
		func() error {
			_, err := u.from.s3.ListObjectsV2(u.b.Context(), &s3.ListObjectsV2Input{Bucket: aws.String(harness.Bucket)})
			return err
		},
		func() error { _, err := u.from.items.do(u.b.Context(), "GET", "", "", ""); return err },
	} {
		clients.Go(func() (err error) {
			for tick := time.Tick(2 * time.Second); ctx.Err() == nil && err == nil; <-tick {
				err = request()
			}
			return err
		})
	}
	return clients.Wait()
}
