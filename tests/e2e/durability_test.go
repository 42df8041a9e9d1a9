package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/internal/test/tmpfs"
	"hangar.example/hangar.git/tests/harness"
)

// noRetry makes one attempt: what it answers is what the server said.
func noRetry(o *s3.Options) { o.RetryMaxAttempts = 1 }

// TestKillDuringWrites kills the server while clients write, several times.
// Every acknowledged object must be there and whole; every other one whole or
// absent.
func TestKillDuringWrites(t *testing.T) {
	t.Parallel()
	for _, slow := range []string{"off", "on"} {
		t.Run("slow disk "+slow, func(t *testing.T) {
			killDuringWrites(t, harness.Start(t, "HANGAR_BLOCKS_SLOW_DISK="+slow))
		})
	}
}

func killDuringWrites(t *testing.T, s *harness.Server) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rng := rand.New(rand.NewPCG(seed, 0))
	sizes := []int{0, 100, 4 << 10, 40 << 10, 300 << 10, 1<<20 + 1, 3 << 20}
	acked := map[string]int{} // key → size
	tried := map[string]int{}
	for round := range 4 {
		// The kill comes after a random number of acknowledgements, amid the other writers.
		killAt, due := len(acked)+10+rng.IntN(200), make(chan struct{})
		ctx, cancel := context.WithCancel(harness.Context(t))
		var mu sync.Mutex
		var wg sync.WaitGroup
		for w := range 6 {
			wg.Go(func() {
				c := harness.SDK(s.S3, noRetry)
				for i := 0; ctx.Err() == nil; i++ {
					size := sizes[(i+w)%len(sizes)]
					key := fmt.Sprintf("kill/%d/%d/%d", round, w, i)
					mu.Lock()
					tried[key] = size
					mu.Unlock()
					if put(ctx, c, key, content(uint64(size+w), size)) == nil {
						mu.Lock()
						if acked[key] = size; len(acked) == killAt {
							close(due)
						}
						mu.Unlock()
					}
				}
			})
		}
		select {
		case <-due:
		case <-ctx.Done():
		}
		s.Kill()
		cancel()
		wg.Wait()
		s.Restart()
	}
	c := harness.SDK(s.S3)
	ctx := harness.Context(t)
	lost, ghosts := 0, 0
	for key, size := range tried {
		var w int
		if _, err := fmt.Sscanf(key, "kill/%d/%d", new(int), &w); err != nil {
			t.Fatal(err)
		}
		b, err := get(ctx, c, key)
		_, wasAcked := acked[key]
		switch {
		case err != nil && (wasAcked || code(err) != "NoSuchKey"):
			t.Errorf("%s (%d bytes, acknowledged %t): %v", key, size, wasAcked, err)
			lost++
		case err == nil && !bytes.Equal(b, content(uint64(size+w), size)):
			t.Errorf("%s: content differs", key)
		case err == nil && !wasAcked:
			ghosts++
		}
	}
	t.Logf("%d writes tried, %d acknowledged, %d lost, %d completed without an answer", len(tried), len(acked), lost, ghosts)
	if len(acked) < 20 {
		t.Fatalf("only %d acknowledged writes: the test proves little", len(acked))
	}
}

// TestSpaceReturns: overwritten, deleted and aborted content leaves the disk.
func TestSpaceReturns(t *testing.T) {
	t.Parallel() // mostly waits for collection and compaction
	s := harness.Start(t, "HANGAR_BLOCKS_GC_GRACE=1s", "HANGAR_BLOCKS_GC_UNSAFE=true", "HANGAR_BLOCKS_SEGMENT_MIB=16")
	ctx := harness.Context(t)
	c := harness.SDK(s.S3)
	for i := range 30 {
		if err := put(ctx, c, fmt.Sprint("space/", i%10), content(uint64(i), 3<<20)); err != nil {
			t.Fatal(err)
		}
	}
	up, err := c.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: aws.String(harness.Bucket), Key: aws.String("space/aborted")})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.UploadPart(ctx, &s3.UploadPartInput{
		Bucket: aws.String(harness.Bucket), Key: aws.String("space/aborted"), UploadId: up.UploadId, PartNumber: aws.Int32(1), Body: bytes.NewReader(content(77, 8<<20)),
	}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: aws.String(harness.Bucket), Key: aws.String("space/aborted"), UploadId: up.UploadId}); err != nil {
		t.Fatal(err)
	}
	for i := range 9 {
		if _, err := c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: aws.String(harness.Bucket), Key: aws.String(fmt.Sprint("space/", i))}); err != nil {
			t.Fatal(err)
		}
	}
	before := segmentBytes(t, s.Dir)
	if before < 30<<20 {
		t.Fatalf("segments take %d bytes after 98 MiB were written: the test looks in the wrong place", before)
	}
	require.Eventually(t, "3 MiB of live data take at most 40 MiB", func() error {
		got := segmentBytes(t, s.Dir)
		return require.That(got <= 40<<20, "segments take %d bytes, and %d before the collection", got, before)
	}, require.Within(time.Minute))
	b, err := get(ctx, c, "space/9")
	if err != nil || !bytes.Equal(b, content(29, 3<<20)) {
		t.Fatalf("the live object: %d bytes, %v", len(b), err)
	}
}

// segmentBytes is the size of all segment files under dir.
func segmentBytes(t *testing.T, dir string) (n int64) {
	t.Helper()
	err := filepath.Walk(dir, func(path string, info os.FileInfo, err error) error {
		if os.IsNotExist(err) {
			return nil // removed while we looked
		}
		if err == nil && filepath.Ext(path) == ".seg" {
			n += info.Size()
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// fullShows waits until the server and the cluster say that the disk is full.
func fullShows(t *testing.T, s *harness.Server) {
	t.Helper()
	var h struct {
		Status  string
		Reasons []string
	}
	said := ""
	require.Eventually(t, "health reports that writes are refused", func() error {
		resp := require.Value(http.Get(s.Admin + "/health"))(t)
		defer resp.Body.Close()
		b := require.Value(io.ReadAll(resp.Body))(t)
		s.AdminCall("GET", "/v2/GetClusterHealth", nil, &h)

		said = fmt.Sprintf("%s: %s; %+v", resp.Status, b, h)
		return require.That(resp.StatusCode == http.StatusOK && bytes.HasPrefix(b, []byte("Hangar serves reads and refuses writes\n")) &&
			h.Status == "unavailable" && strings.Contains(said, "MiB") && strings.Contains(fmt.Sprint(h.Reasons), "refuses writes"), "got %s", said)
	})
}

// filling is objects of one size that were written until the disk was full.
type filling struct {
	name   string
	size   int
	stored int
}

func (f *filling) key(i int) string { return fmt.Sprint(f.name, "/", i) }

// write writes until it is refused, and returns how.
func (f *filling) write(ctx context.Context, t *testing.T, c *s3.Client) {
	t.Helper()
	for most := (1 << 30) / f.size; f.stored < most; f.stored++ {
		err := put(ctx, c, f.key(f.stored), content(uint64(f.stored), f.size))
		if err == nil {
			continue
		}
		t.Logf("after %d objects of %d bytes: %v", f.stored, f.size, err)
		if got := code(err); got != "InsufficientStorage" {
			t.Errorf("refused with code %q: %v", got, err)
		}
		return
	}
	t.Fatal("1 GiB fits into 400 MiB")
}

// check reads every object but each one in gone.
func (f *filling) check(ctx context.Context, t *testing.T, c *s3.Client, gone int) {
	t.Helper()
	for i := range f.stored {
		if gone > 0 && i%gone == 0 {
			continue
		}
		b, err := get(ctx, c, f.key(i))
		if err != nil || !bytes.Equal(b, content(uint64(i), f.size)) {
			t.Fatalf("object %s of %d: %d bytes, %v", f.key(i), f.stored, len(b), err)
		}
	}
}

// TestDiskFull fills a small file system with large and with small objects: writes
// are refused clearly, reads go on, and nothing is damaged. Once every third object
// is deleted writes are taken again, though the process dies meanwhile.
func TestDiskFull(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := tmpfs.Mount(dir, "400m"); err != nil {
		t.Skipf("cannot mount a small file system (needs root): %v", err)
	}
	t.Cleanup(func() {
		if err := tmpfs.Unmount(dir); err != nil {
			t.Error(err)
		}
	})
	s := harness.StartOn(t, filepath.Join(dir, "data"), "HANGAR_META_RESERVE_MIB=96", "HANGAR_BLOCKS_RESERVE_MIB=128",
		"HANGAR_BLOCKS_GC_GRACE=1s", "HANGAR_BLOCKS_GC_UNSAFE=true")
	ctx := harness.Context(t)
	c := harness.SDK(s.S3, noRetry)
	const third = 3
	all := []*filling{{name: "large", size: 2 << 20}, {name: "small", size: 30 << 10}}
	for _, f := range all {
		f.write(ctx, t, c)
	}
	fullShows(t, s)
	s.Kill()
	s.RestartFailing()
	for _, f := range all {
		f.check(ctx, t, c, 0)
	}
	for _, f := range all {
		for i := 0; i < f.stored; i += third {
			if _, err := c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: aws.String(harness.Bucket), Key: aws.String(f.key(i))}); err != nil {
				t.Fatalf("deleting on a full disk: %v", err)
			}
		}
	}
	s.Kill()
	s.RestartFailing()
	for _, f := range all {
		// A quarter of what was stored fits again, though not all at once.
		for i := range f.stored / 4 {
			require.Eventually(t, "writes succeed after the deletions", func() error {
				return put(ctx, c, fmt.Sprint("again/", f.key(i)), content(uint64(i), f.size))
			}, require.During(ctx))
		}
		f.check(ctx, t, c, third)
	}
}
