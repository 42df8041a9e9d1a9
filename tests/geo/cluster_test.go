// Package geo tests a cluster in three zones: real processes on hosts of their
// own, with what lies between them slow or cut.
package geo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/geo"
	"hangar.example/hangar.git/tests/harness/netns"
)

// patience bounds what is awaited.
const patience = 60 * time.Second

func put(ctx context.Context, c *s3.Client, key, content string) error {
	_, err := c.PutObject(ctx, &s3.PutObjectInput{
		Bucket: aws.String(harness.Bucket), Key: aws.String(key), Body: bytes.NewReader([]byte(content)),
	})
	return err
}

func get(ctx context.Context, c *s3.Client, key string) (string, error) {
	out, err := c.GetObject(ctx, &s3.GetObjectInput{Bucket: aws.String(harness.Bucket), Key: aws.String(key)})
	if err != nil {
		return "", err
	}
	defer out.Body.Close()
	b, err := io.ReadAll(out.Body)
	return string(b), err
}

// httpStatus is the status that an error of a client carries, 0 if none.
func httpStatus(err error) int {
	var e *awshttp.ResponseError
	if errors.As(err, &e) {
		return e.HTTPStatusCode()
	}
	return 0
}

// eventually tries f again until it succeeds.
func eventually(t testing.TB, what string, f func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	require.Eventually(t, what, func() error { return f(ctx) }, require.During(ctx), require.Every(100*time.Millisecond))
}

// impatient makes a client that shows failures, and soon.
func impatient(o *s3.Options) { o.Retryer = aws.NopRetryer{} }

func TestZones(t *testing.T) {
	t.Parallel()
	began := time.Now()
	c := geo.Start(t, geo.Options{Link: netns.Link{Delay: 10 * time.Millisecond}, Clocks: true})
	t.Logf("the cluster served after %v", time.Since(began))
	reads := func(t *testing.T, zone int, key, want string) {
		t.Helper()
		eventually(t, "reading in "+c.Zone(zone), func(ctx context.Context) error {
			got, err := get(ctx, c.S3(zone), key)
			if err == nil && got != want {
				t.Errorf("zone %d reads %q, want %q", zone, got, want)
			}
			return err
		})
	}
	writes := func(t *testing.T, zone int, key, content string) {
		t.Helper()
		eventually(t, "writing in "+c.Zone(zone), func(ctx context.Context) error { return put(ctx, c.S3(zone), key, content) })
	}
	t.Run("idle", func(t *testing.T) { idle(t, c) })
	t.Run("quiet", func(t *testing.T) {
		if err := put(t.Context(), c.S3(1, impatient), "quiet", "1"); err != nil {
			t.Fatal(err)
		}
		for zone := 1; zone <= c.Zones; zone++ {
			reads(t, zone, "quiet", "1")
		}
	})
	t.Run("a zone alone", func(t *testing.T) {
		c.Net.Cut(c.Zone(3), netns.Everyone)
		defer c.Net.Heal()
		writes(t, 1, "alone", "2")
		reads(t, 2, "alone", "2")
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if got, err := get(short, c.S3(3, impatient), "quiet"); err == nil {
			t.Errorf("a zone without a majority reads %q", got)
		}
		c.Net.Heal()
		reads(t, 3, "alone", "2")
	})
	t.Run("a home is cut off", func(t *testing.T) { cutOff(t, c) })
	t.Run("NATS of a zone dies", func(t *testing.T) {
		c.Process("nats-1").Kill()
		writes(t, 1, "nats", "3")
		reads(t, 3, "nats", "3")
		c.Process("nats-1").Start()
		c.Process("nats-1").AwaitHealthy()
	})
	t.Run("metadata dies and blocks hang", func(t *testing.T) {
		c.Process("meta-2").Kill()
		c.Process("blocks-3").Pause()
		content := strings.Repeat("block", 20_000)
		writes(t, 2, "blocks", content)
		c.Process("blocks-3").Resume()
		c.Process("meta-2").Start()
		c.Process("meta-2").AwaitHealthy()
		reads(t, 3, "blocks", content)
	})
	t.Run("three homes", func(t *testing.T) { threeHomes(t, c) })
	t.Run("a line is crossed once", func(t *testing.T) { crossedOnce(t, c) })
	t.Run("a slow line", func(t *testing.T) { slowLine(t, c) })
	t.Run("a limit for repairs", func(t *testing.T) { limitedRepair(t, c) })
	t.Run("a clock jumps", func(t *testing.T) {
		p := c.Process("gateway-2")
		p.SetClock(-time.Hour)
		if err := put(t.Context(), c.S3(2, impatient), "clock", "4"); httpStatus(err) != http.StatusForbidden {
			t.Errorf("signed an hour ahead: %v", err)
		}
		if !strings.Contains(p.Output(), "WRONG ON PURPOSE") {
			t.Error("a process with a wrong clock does not say so")
		}
		p.SetClock(0)
		writes(t, 2, "clock", "5")
		reads(t, 1, "clock", "5")
	})
	t.Run("far apart", func(t *testing.T) { farApart(t, c) })
}

// idle: while nobody does anything, little crosses the lines of homes, a while after the
// last change at least.
func idle(t *testing.T, c *geo.Cluster) {
	const window, most = 5 * time.Second, 5000 // bytes that a home sends and receives each second
	carried := func() (sum int64) {
		for zone := 1; zone <= c.Zones; zone++ {
			sum += c.Net.Carried(c.Zone(zone))
		}
		return sum
	}
	for began := time.Now(); ; {
		before := carried()
		time.Sleep(window) // for nothing to happen
		rate := 2 * (carried() - before) / int64(c.Zones) / int64(window/time.Second)
		t.Logf("%d bytes a second after %v", rate, time.Since(began).Round(time.Second))
		if rate <= most {
			return
		}
		if time.Since(began) > patience {
			t.Fatalf("an idle home sends and receives %d bytes a second", rate)
		}
	}
}

// threeHomes: with 20 Mbit/s between the zones uploads are slow, and nothing fails.
// What the zones have not got yet is read from the one that has it.
func threeHomes(t *testing.T, c *geo.Cluster) {
	c.Net.LinkZones(netns.Link{Delay: 5 * time.Millisecond, Rate: 20_000_000 / 8})
	defer c.Net.LinkZones(netns.Link{Delay: 10 * time.Millisecond})
	const uploads, size = 8, 2 << 20
	client := c.S3(1)
	content := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(content) // never fails
	var writers sync.WaitGroup
	for i := range uploads {
		writers.Go(func() {
			own := string(content[i:]) // each another one
			if err := put(t.Context(), client, fmt.Sprintf("homes/%d", i), own); err != nil {
				t.Error(err)
			} else if got, err := get(t.Context(), client, fmt.Sprintf("homes/%d", i)); err != nil || got != own {
				t.Errorf("read %d bytes, %v", len(got), err)
			}
		})
	}
	writers.Wait()
}

// slowLine: on a line of 1 Mbit/s a photo takes longer than any time limit, and arrives,
// although the blocks of another zone hang.
func slowLine(t *testing.T, c *geo.Cluster) {
	c.Net.LinkZones(netns.Link{Delay: 5 * time.Millisecond, Rate: 1_000_000 / 8})
	defer c.Net.LinkZones(netns.Link{Delay: 10 * time.Millisecond})
	c.Process("blocks-3").Pause()
	defer c.Process("blocks-3").Resume()
	content := make([]byte, 3_000_000)
	_, _ = rand.NewChaCha8([32]byte{2}).Read(content) // never fails
	began := time.Now()
	if err := put(t.Context(), c.S3(1, impatient), "photo", string(content)); err != nil {
		t.Errorf("after %v: %v", time.Since(began), err)
	}
	if got, err := get(t.Context(), c.S3(1), "photo"); err != nil || got != string(content) {
		t.Errorf("read %d bytes, %v", len(got), err)
	}
}

// farApart: at 300 ms there and back nothing fails, and nothing is done twice. It
// begins once everybody is back at the NATS server of its zone that was killed
// before: moving costs the requests under way their answers.
func farApart(t *testing.T, c *geo.Cluster) {
	home := "connected to NATS again\" service="
	at := "url=nats://" + c.Process("nats-1").Host.Addr().String()
	eventually(t, "going back to NATS in "+c.Zone(1), func(context.Context) error {
		for _, name := range []string{"admin-1", "meta-1", "blocks-1", "gateway-1"} {
			out := c.Process(name).Output()
			if last := strings.LastIndex(out, home); last < 0 || !strings.Contains(out[last:], at) {
				return fmt.Errorf("%s is not back", name)
			}
		}
		return nil
	})
	c.Net.LinkZones(netns.Link{Delay: 150 * time.Millisecond, Jitter: 20 * time.Millisecond})
	client := c.S3(1, impatient)
	ctx := t.Context()
	for i := range 5 {
		key := fmt.Sprintf("far/%d", i)
		in := &s3.PutObjectInput{Bucket: bucket, Key: &key, IfNoneMatch: aws.String("*"), Body: strings.NewReader(key)}
		if _, err := client.PutObject(ctx, in); err != nil {
			t.Fatalf("creating %s: %v", key, err) // 412 would mean that it was done twice
		}
		in.Body = strings.NewReader(key)
		if _, err := client.PutObject(ctx, in); httpStatus(err) != http.StatusPreconditionFailed {
			t.Errorf("creating %s again: %v", key, err)
		}
		if got, err := get(ctx, c.S3(2, impatient), key); err != nil || got != key {
			t.Errorf("zone 2 reads %q, %v", got, err)
		}
	}
	if err := put(ctx, client, "far/large", strings.Repeat("large", 500_000)); err != nil {
		t.Error(err)
	}
	if _, err := client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: bucket, Key: aws.String("far/0")}); err != nil {
		t.Error(err)
	}
	out, err := client.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: bucket, Prefix: aws.String("far/")})
	if err != nil || len(out.Contents) != 5 {
		t.Errorf("listed %+v, %v", out, err)
	}
	name := "far-away"
	if _, err := client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &name}); err != nil {
		t.Error(err)
	}
	if _, err := client.DeleteBucket(ctx, &s3.DeleteBucketInput{Bucket: &name}); err != nil {
		t.Error(err)
	}
}
