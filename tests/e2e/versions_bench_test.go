package e2e

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// BenchmarkVersions measures the server's CPU time for requests on an object that was written 1,
// 1,000 and 100,000 times, in a versioned and an unversioned bucket. Run the benchmark with
// -benchtime 1000x; writing the versions takes minutes.
func BenchmarkVersions(b *testing.B) {
	s := harness.Start(b, "HANGAR_META_SYNC=false")
	ctx, c, versioned := b.Context(), harness.SDK(s.S3), aws.String("versioned")
	_, err := c.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: versioned})
	require.NoError(b, err)
	_, err = c.PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{Bucket: versioned, VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled}})
	require.NoError(b, err)
	var all []*overwritten

	for _, bucket := range []*string{aws.String(harness.Bucket), versioned} {
		for _, writes := range []int{1, 1000, 100_000} {
			o := &overwritten{c: c, bucket: bucket, key: aws.String(fmt.Sprintf("written-%d", writes))}
			o.grow(ctx, b, writes)
			all = append(all, o)
		}
	}

	for _, op := range []struct {
		name string
		run  func(*overwritten, context.Context) error
	}{
		{"get", (*overwritten).get}, {"get-old", (*overwritten).getOld}, {"list", (*overwritten).list},
		{"list-versions", (*overwritten).listVersions}, {"put", (*overwritten).put},
	} {
		for _, o := range all { // back to back, so that results are comparable on a busy machine
			b.Run(fmt.Sprintf("%s/%s/%s", op.name, *o.bucket, *o.key), func(b *testing.B) {
				began := processorTime(b, s.PID())
				for b.Loop() {
					require.NoError(b, op.run(o, ctx))
				}
				b.ReportMetric(float64((processorTime(b, s.PID())-began).Microseconds())/float64(b.N), "cpu-µs/op")
			})
		}
	}
}

// overwritten is an object that was written many times.
type overwritten struct {
	c           *s3.Client
	bucket, key *string
	// The field `old` is the id of a version from the middle of the object's version history.
	old atomic.Pointer[string]
}

// grow writes the object the given number of times.
func (o *overwritten) grow(ctx context.Context, b *testing.B, writes int) {
	b.Helper()
	var next atomic.Int64
	var writing sync.WaitGroup
	for range 8 {
		writing.Go(func() {
			for i := next.Add(1); i <= int64(writes); i = next.Add(1) {
				out, err := o.c.PutObject(ctx, &s3.PutObjectInput{Bucket: o.bucket, Key: o.key})
				if err != nil {
					b.Error(err)
					return
				}
				if i == int64(writes+1)/2 {
					o.old.Store(out.VersionId)
				}
			}
		})
	}
	writing.Wait()
}

func (o *overwritten) put(ctx context.Context) error {
	_, err := o.c.PutObject(ctx, &s3.PutObjectInput{Bucket: o.bucket, Key: o.key, Body: strings.NewReader("content")})
	return err
}

func (o *overwritten) get(ctx context.Context) error { return o.read(ctx, nil) }

func (o *overwritten) getOld(ctx context.Context) error { return o.read(ctx, o.old.Load()) }

func (o *overwritten) read(ctx context.Context, version *string) error {
	out, err := o.c.GetObject(ctx, &s3.GetObjectInput{Bucket: o.bucket, Key: o.key, VersionId: version})
	if err != nil {
		return err
	}
	return out.Body.Close()
}

func (o *overwritten) list(ctx context.Context) error {
	_, err := o.c.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: o.bucket, Prefix: o.key})
	return err
}

func (o *overwritten) listVersions(ctx context.Context) error {
	in := &s3.ListObjectVersionsInput{Bucket: o.bucket, Prefix: o.key, MaxKeys: aws.Int32(100)}
	in.VersionIdMarker = o.old.Load()
	if in.VersionIdMarker != nil {
		in.KeyMarker = o.key
	}
	_, err := o.c.ListObjectVersions(ctx, in)
	return err
}

// processorTime returns the CPU time used so far by the live threads of a process.
func processorTime(b *testing.B, pid int) (used time.Duration) {
	b.Helper()
	threads, err := glob.In("/proc", fmt.Sprintf("%d/task/*/schedstat", pid))
	if err != nil || len(threads) == 0 {
		b.Fatalf("no threads of process %d: %v", pid, err)
	}

	for _, t := range threads {
		text, err := os.ReadFile(t)
		var ns int64
		if err == nil {
			_, err = fmt.Sscan(string(text), &ns)
		}
		if err != nil {
			b.Fatal(err)
		}
		used += time.Duration(ns)
	}
	return used
}
