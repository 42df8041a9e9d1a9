package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

const (
	slowConnections = 1000
	// requestsPerKey is the default of HANGAR_S3_MAX_REQUESTS.
	requestsPerKey = 512
	// memoryCap is the minimum memory that the manual documents for a server.
	memoryCap = 512 << 20
	// cappedHeap is the heap limit that a server chooses when it has only memoryCap.
	cappedHeap = "GOMEMLIMIT=320MiB"
)

// sharingRig is a server with a large object and two access keys. Slow clients use the default key,
// and normal clients use the second key.
type sharingRig struct {
	*harness.Server
	other *s3.Client
}

func newSharingRig(t testing.TB) *sharingRig {
	s := harness.Start(t, cappedHeap)
	var key madeKey
	var bucket struct{ ID string }
	s.AdminCall("POST", "/v2/CreateKey", map[string]string{"name": "other"}, &key)
	s.AdminCall("GET", "/v2/GetBucketInfo?globalAlias="+harness.Bucket, nil, &bucket)
	s.AdminCall("POST", "/v2/AllowBucketKey", map[string]any{
		"bucketId": bucket.ID, "accessKeyId": key.ID, "permissions": map[string]bool{"read": true, "write": true}}, nil)
	if err := put(t.Context(), harness.SDK(s.S3), "large", content(1, 16<<20)); err != nil {
		t.Fatal(err)
	}
	return &sharingRig{s, s3.New(harness.SDKWithKey(s.S3, key.ID, key.Secret).Options(), noRetry)}
}

// awaitActive waits until the number of active requests satisfies the given condition.
func awaitActive(t testing.TB, s *harness.Server, done func(active float64) bool) {
	t.Helper()
	require.Eventually(t, "the number of active requests changes", func() error {
		active := metric(t, s, "hangar_s3_requests_active")
		return require.That(done(active), "%v are active", active)
	}, require.Within(2*time.Minute))
}

// occupy opens slowConnections connections, of which two thirds upload and the rest download one
// byte per second. occupy returns once the uploads hold all request slots of their access key.
// The returned function stops the clients, and waits until the server has released the slots.
func (r *sharingRig) occupy(t testing.TB) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	const downloads = slowConnections / 3
	for i := range slowConnections {
		if i == downloads { // a download needs a free request slot to begin
			awaitActive(t, r.Server, func(active float64) bool { return active >= downloads })
		}
		w := &wireRequest{method: "GET", target: objectPath("large")}
		if i >= downloads {
			w = &wireRequest{method: "PUT", target: objectPath(fmt.Sprint("slow/", i)), length: 16 << 20, payload: unsigned}
		}
		clients.Go(func() {
			for second := time.Tick(time.Second); ctx.Err() == nil; <-second {
				trickle(ctx, strings.TrimPrefix(r.S3, "http://"), w, second)
			}
		})
	}

	awaitActive(t, r.Server, func(active float64) bool { return active >= requestsPerKey+downloads })
	return func() {
		cancel()
		clients.Wait()
		awaitActive(t, r.Server, func(active float64) bool { return active == 0 })
	}
}

// trickle moves one byte of a request each second, until the connection fails or ctx ends.
func trickle(ctx context.Context, addr string, w *wireRequest, second <-chan time.Time) {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()

	move := c.Read
	if w.method == "PUT" {
		move = c.Write
	}

	head, _ := w.head(addr)
	for _, err = io.WriteString(c, head); err == nil; _, err = move(make([]byte, 1)) {
		<-second
	}
}

// roundTrip uploads an object with the normal clients' access key, and downloads the object again.
func (r *sharingRig) roundTrip(ctx context.Context, key string, body []byte) error {
	_, err := r.other.PutObject(ctx, &s3.PutObjectInput{Bucket: aws.String(harness.Bucket), Key: &key, Body: bytes.NewReader(body)})
	if err != nil {
		return err
	}
	got, err := get(ctx, r.other, key)
	if err == nil && !bytes.Equal(got, body) {
		return fmt.Errorf("%s came back with other content", key)
	}
	return err
}

func TestOneKeyCannotStarveAnother(t *testing.T) {
	t.Parallel()
	r := newSharingRig(t)
	stop := r.occupy(t)
	var clients sync.WaitGroup
	for i := range 200 { // more than the remaining request slots or block buffers
		clients.Go(func() {
			size := 100
			if i%8 == 0 {
				size = 1<<20 + 1
			}
			if err := r.roundTrip(t.Context(), fmt.Sprint("other/", i), content(uint64(i), size)); err != nil {
				t.Errorf("the other key: %v", err)
			}
		})
	}
	clients.Wait()
	stop()
	wantWithinCap(t, r.Server)
}

// wantWithinCap fails if the server's resident memory has ever exceeded memoryCap.
func wantWithinCap(t testing.TB, s *harness.Server) {
	t.Helper()
	peak := memory(t, s, "VmHWM")
	t.Logf("peak memory %d MiB", peak>>20)
	if peak > memoryCap {
		t.Error("the server would have been killed in 512 MiB")
	}
}

// rate returns the round trips per second of 16 clients that use the normal clients' access key.
func (r *sharingRig) rate(b *testing.B, size int) float64 {
	const clients, length = 16, 4 * time.Second
	var done atomic.Int64
	var all sync.WaitGroup
	start := time.Now()
	for i := range clients {
		all.Go(func() {
			for body := content(uint64(i), size); time.Since(start) < length; done.Add(1) {
				copy(body, fmt.Sprint(time.Now().UnixNano())) // so that blocks are not deduplicated
				if err := r.roundTrip(b.Context(), fmt.Sprint("other/", i), body); err != nil {
					b.Errorf("the other key: %v", err)
					return
				}
			}
		})
	}
	all.Wait()
	return float64(done.Load()) / time.Since(start).Seconds()
}

// BenchmarkBesideSlowKey compares the request rate of an access key alone with its rate beside a
// key that has 1,000 slow connections. Each iteration measures both rates: use -benchtime 5x.
func BenchmarkBesideSlowKey(b *testing.B) {
	for _, size := range []int{4 << 10, 1 << 20} {
		b.Run(fmt.Sprint(size>>10, "KiB"), func(b *testing.B) {
			r := newSharingRig(b)
			var alone, beside float64
			for b.Loop() {
				alone += r.rate(b, size)
				stop := r.occupy(b)
				r.rate(b, size) // meanwhile the slow downloads fill their socket buffers at full speed
				beside += r.rate(b, size)
				stop()
			}

			b.ReportMetric(alone/float64(b.N), "alone/s")
			b.ReportMetric(beside/float64(b.N), "beside/s")
			b.ReportMetric(100*beside/alone, "%kept")
			if beside < alone/2 {
				b.Errorf("the other key keeps %.0f%% of its rate of %.0f/s", 100*beside/alone, alone/float64(b.N))
			}
			wantWithinCap(b, r.Server)
		})
	}
}
