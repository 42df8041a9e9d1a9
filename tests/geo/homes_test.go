package geo

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/child"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/e2e/manual"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/netns"
)

// home is a machine with one `hangar server`, in a zone of its own.
type home struct {
	*netns.Host
	*harness.Server
	t     testing.TB
	s3    *s3.Client // does not retry
	items *items
}

// homes is a cluster of three sites with one replica each, formed with `hangar invite` and `hangar
// join`.
type homes struct {
	net *netns.Network
	all [3]*home
	// elsewhere is a host outside the three sites that runs no server.
	elsewhere *netns.Host
}

// lineDelay is the one-way latency between two sites.
const lineDelay = 15 * time.Millisecond

func joinHomes(t testing.TB) *homes {
	h := &homes{net: netns.New(t)}
	for i := range h.all {
		host := h.net.Host(t, fmt.Sprint("machine", i+1), fmt.Sprint("home", i+1))
		client := &http.Client{Transport: host.Transport()}
		at := &home{
			Host: host, t: t, Server: harness.NewMachine(t, host, filepath.Join(t.TempDir(), "data")), items: &items{client, "http://127.0.0.1:3904"},
			s3: harness.SDK("http://127.0.0.1:3900", impatient, func(o *s3.Options) { o.HTTPClient = client }),
		}
		h.all[i] = at
		if i == 0 {
			at.Launch([]string{
				"HANGAR_DEFAULT_ACCESS_KEY=" + harness.AccessKey, "HANGAR_DEFAULT_SECRET_KEY=" + harness.SecretKey,
				"HANGAR_DEFAULT_BUCKET=" + harness.Bucket, "HANGAR_ZONE=" + at.Zone(),
			}, "server")
		} else {
			at.Launch(nil, append(strings.Fields(h.all[0].retry("invite"))[1:], "--zone", at.Zone())...)
		}
		at.Process.AwaitReady()
	}

	h.elsewhere = h.net.Host(t, "elsewhere", "internet")
	first := h.all[0]
	eventually(t, "three machines keep the control state", func(context.Context) error {
		if out, err := first.TryHangar("machine", "list"); err != nil || strings.Count(out, "buckets, keys and layout") != 3 {
			return errors.New(out)
		}
		return nil
	})

	first.retry("layout", "config", "--copies", "3")
	first.retry("layout", "apply", "--yes", "--wait")
	h.lines(0)
	return h
}

// lines limits each site's uplink to the given number of Mbit/s. A value of 0 means unlimited.
func (h *homes) lines(mbit int64) {
	h.net.LinkZones(netns.Link{Delay: lineDelay, Rate: mbit * 1e6 / 8, Uplink: true})
}

func (h *homes) traffic(during time.Duration) int64 {
	return traffic(h.net, during, h.all[0].Zone(), h.all[1].Zone(), h.all[2].Zone())
}

// traffic returns the bytes that the busiest zone sends and receives during the given time.
func traffic(n *netns.Network, during time.Duration, zones ...string) (most int64) {
	count := func() (bytes []int64) {
		for _, zone := range zones {
			bytes = append(bytes, n.Carried(zone)+n.Brought(zone))
		}
		return bytes
	}
	before := count()
	time.Sleep(during) // the measurement window
	for i, after := range count() {
		most = max(most, after-before[i])
	}
	return most
}

// retry repeats a command until it succeeds, because the control state may still be moving to three
// machines.
func (h *home) retry(args ...string) (out string) {
	h.t.Helper()
	eventually(h.t, "hangar "+strings.Join(args, " "), func(context.Context) (err error) {
		if out, err = h.TryHangar(args...); err != nil {
			return fmt.Errorf("%w\n%s", err, out)
		}
		return nil
	})
	return out
}

func (h *home) insert(ctx context.Context, key, value string) error {
	_, err := h.items.do(ctx, http.MethodPut, "/"+key+"?sort_key=s", "", value)
	return err
}

// noise returns incompressible content that differs for each seed.
func noise(seed, size int) string {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{9, byte(seed), byte(seed >> 8)}).Read(b) // never fails
	return string(b)
}

// TestJoinedSites checks the claims of docs/reference/geo.md on a cluster of three joined
// machines.
func TestJoinedSites(t *testing.T) {
	t.Parallel()
	h := joinHomes(t)
	t.Run("items cross a slow line once", func(t *testing.T) { itemsCrossOnce(t, h) })
	t.Run("idle", func(t *testing.T) { joinedIdle(t, h) })
	t.Run("the others hang", func(t *testing.T) {
		for _, other := range h.all[1:] {
			other.Process.Signal(child.Pause)
			defer other.Process.Signal(child.Resume)
		}
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		if err := h.all[0].insert(ctx, "hung", noise(0, 100_000)); err == nil || !strings.Contains(err.Error(), "503") {
			t.Errorf("an item without a quorum: %v", err)
		}
	})
	t.Run("a home is cut off", func(t *testing.T) { joinedCutOff(t, h) })
}

// joinedIdle checks a site's idle traffic. Hangar's keepalive messages take 210 bytes per second,
// and the NATS heartbeats that they replace would take over 2,000 bytes per second. Traffic is
// higher for a while after a change: see BenchmarkIdleHome.
func joinedIdle(t *testing.T, h *homes) {
	harness.Long(t)
	const window, most = 2 * time.Second, 1000
	began := time.Now()
	for {
		rate := h.traffic(window) / int64(window/time.Second)
		if rate <= most {
			return
		}
		if time.Since(began) > 5*time.Minute {
			t.Fatalf("a home sends and receives %d bytes a second", rate)
		}
	}
}

// itemsCrossOnce checks that a K2V item crosses the uplink once, instead of once for each other
// site.
func itemsCrossOnce(t *testing.T, h *homes) {
	const writers, size = 4, 200_000
	h.lines(2)
	defer h.lines(0)

	at := h.all[0]
	before := h.net.Carried(at.Zone())
	var writing sync.WaitGroup
	for i := range writers {
		writing.Go(func() {
			if err := at.insert(t.Context(), fmt.Sprint("large", i), noise(i, size)); err != nil {
				t.Error(err)
			}
		})
	}
	writing.Wait()

	// The count includes connection setup, and the extra traffic between sites after a layout change.
	crossed := float64(h.net.Carried(at.Zone())-before) / (writers * size)
	t.Logf("%.2f bytes left the home for each byte of an item", crossed)
	if crossed > 1.6 {
		t.Error("items crossed the line more than once")
	}
}

// checkRefusalInGuide compares the error of an isolated site with the one in docs/guide/sites.md.
func checkRefusalInGuide(t *testing.T, err error) {
	t.Helper()
	shown := regexp.MustCompile(`(?m)^home3 is cut off.*`).FindString(manual.Page(t, "guide/sites"))
	if shown == "" {
		t.Fatal("sites.md does not show the error")
	}
	require.NoError(t, manual.Step{Command: "PutObject", Output: "…" + shown}.Check(err.Error()))
}

// joinedCutOff checks that a partitioned site refuses writes with a "cut off" error and serves
// stale reads, even after a restart. The other sites can still change the control state.
func joinedCutOff(t *testing.T, h *homes) {
	ctx, away, photo := t.Context(), h.all[2], noise(100, 2_500_000)
	away.retry("bucket", "set", harness.Bucket, "--stale-reads", "on")
	eventually(t, "storing a photo", func(ctx context.Context) error { return put(ctx, away.s3, "photo", photo) })
	reads := func(ctx context.Context) error {
		got, err := get(ctx, away.s3, "photo")
		if err == nil && got != photo {
			t.Errorf("the photo has %d bytes", len(got))
		}
		return err
	}

	h.net.Cut(away.Zone(), netns.Everyone)
	defer h.net.Heal()
	cut := time.Now()
	err := put(ctx, away.s3, "note", "milk")
	if !refusedAsCutOff(err) {
		t.Fatalf("after %v: %v", time.Since(cut), err)
	}
	t.Logf("refused after %v", time.Since(cut))
	checkRefusalInGuide(t, err)
	if err := reads(ctx); err != nil {
		t.Error(err)
	}

	away.Kill()
	away.Launch(nil, "server")
	started := time.Now()
	eventually(t, "a new bucket in the other homes", func(ctx context.Context) error {
		_, err := h.all[0].s3.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: aws.String("meanwhile")})
		return err
	})
	eventually(t, "reading after a power failure", reads)
	t.Logf("read %v after the start", time.Since(started))

	h.net.Heal()
	away.Process.AwaitReady()
	eventually(t, "writing again", func(ctx context.Context) error { return put(ctx, away.s3, "note", "eggs") })
	eventually(t, "deleting the new bucket", func(ctx context.Context) error {
		_, err := away.s3.DeleteBucket(ctx, &s3.DeleteBucketInput{Bucket: aws.String("meanwhile")})
		return err
	})
}
