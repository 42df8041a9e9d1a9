package drills

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

// smallObjects is the number of objects in the drills with corrupt tables.
const smallObjects = 350

func smallKey(i int) string { return fmt.Sprintf("album/%04d", i) }

// smallContent returns poorly compressible content, so that the objects fill several blocks of a
// Badger table.
func smallContent(i int) string {
	noise := make([]byte, 150)
	_, _ = rand.NewChaCha8([32]byte{byte(i), byte(i >> 8)}).Read(noise) // never fails
	return fmt.Sprintf("%x", noise)
}

// storeSmall uploads all the small objects.
func storeSmall(t *testing.T, c *s3.Client) {
	t.Helper()
	var working sync.WaitGroup
	for w := range 8 {
		working.Go(func() {
			for i := w; i < smallObjects; i += 8 {
				_, err := c.PutObject(t.Context(), &s3.PutObjectInput{
					Bucket: aws.String(harness.Bucket), Key: aws.String(smallKey(i)), Body: strings.NewReader(smallContent(i)),
				})
				if err != nil {
					t.Errorf("%s: %v", smallKey(i), err)
				}
			}
		})
	}
	working.Wait()
	if t.Failed() {
		t.FailNow()
	}
}

// onlyRefused fails the test unless err is a 5xx response. Unreadable data must never be reported
// as missing.
func onlyRefused(t *testing.T, what string, err error) {
	t.Helper()
	var response interface{ HTTPStatusCode() int }
	var api smithy.APIError
	if !errors.As(err, &response) || response.HTTPStatusCode() < 500 || errors.As(err, &api) && strings.HasPrefix(api.ErrorCode(), "NoSuch") {
		t.Errorf("%s: %v", what, err)
	}
}

// readSmall verifies the content of every small object, and returns the number of reads that failed
// with a 5xx.
func readSmall(t *testing.T, c *s3.Client) int {
	t.Helper()
	var refused atomic.Int64
	var working sync.WaitGroup
	for w := range 32 {
		working.Go(func() {
			for i := w; i < smallObjects; i += 32 {
				out, err := c.GetObject(t.Context(), &s3.GetObjectInput{Bucket: aws.String(harness.Bucket), Key: aws.String(smallKey(i))})
				if err != nil {
					onlyRefused(t, smallKey(i), err)
					refused.Add(1)
					continue
				}
				b, err := io.ReadAll(out.Body)
				if err := errors.Join(err, out.Body.Close()); err != nil || string(b) != smallContent(i) {
					t.Errorf("%s: %d bytes, %v", smallKey(i), len(b), err)
				}
			}
		})
	}
	working.Wait()
	return int(refused.Load())
}

// listSmall returns the number of small objects in a listing.
func listSmall(ctx context.Context, c *s3.Client) (n int, err error) {
	pages := s3.NewListObjectsV2Paginator(c, &s3.ListObjectsV2Input{Bucket: aws.String(harness.Bucket), Prefix: aws.String("album/")})
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return n, err
		}
		n += len(page.Contents)
	}
	return n, nil
}

// warnings returns the warnings in a process's health report.
func warnings(t *testing.T, url string) map[string][]string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}

	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()

	var report struct {
		Warnings map[string][]string `json:"warnings"`
	}
	if err := json.NewDecoder(resp.Body).Decode(&report); err != nil {
		t.Fatal(err)
	}
	return report.Warnings
}

// once disables an S3 client's retries, so that the test sees every error.
func once(o *s3.Options) { o.RetryMaxAttempts = 1 }

// largeObjects is the number of objects stored in blocks, which depend on the block node's index.
const largeObjects = 6

func largeContent(i int) string {
	noise := make([]byte, 300_000)
	_, _ = rand.NewChaCha8([32]byte{1, byte(i)}).Read(noise) // never fails
	return string(noise)
}

// TestDamagedTableOfTheOnlyCopy corrupts Badger tables of a single server. Reads of the affected
// objects must fail with a 5xx instead of NoSuchKey, until an operator accepts the loss of the
// rows. All other objects stay readable.
func TestDamagedTableOfTheOnlyCopy(t *testing.T) {
	t.Parallel()
	ops := harness.FreeAddr(t)
	s := harness.Start(t, "HANGAR_OPS_ADDR="+ops)
	c := harness.SDK(s.S3, once)
	storeSmall(t, harness.SDK(s.S3))
	for i := range largeObjects {
		put(t, c, fmt.Sprintf("large/%d", i), largeContent(i))
	}
	put(t, c, "body", largeContent(0)[:3000]) // stored in a body file, outside the LSM tree
	s.Stop()
	CorruptTable(t, filepath.Join(s.Dir, "meta", "rows"))
	TruncateTable(t, filepath.Join(s.Dir, "blocks", "index"))
	CorruptContent(t, filepath.Join(s.Dir, "meta", "bodies"), largeContent(0)[1000:1064])
	s.Restart()

	refused := readSmall(t, c)
	if refused == 0 || refused > smallObjects/4 {
		t.Errorf("%d of %d objects are refused", refused, smallObjects)
	}
	if n, err := listSmall(t.Context(), c); err != nil {
		onlyRefused(t, "the listing", err)
	} else if n != smallObjects {
		t.Errorf("%d of %d objects are listed", n, smallObjects)
	}
	if !strings.Contains(s.Output(), ".sst") {
		t.Error("the log does not name the file")
	}
	said := strings.Count(s.Output(), "\n")
	_, err := Get(t.Context(), c, "body")
	onlyRefused(t, "an object whose body is damaged", err)
	if lines := strings.Count(s.Output(), "\n") - said; lines > 10 {
		t.Errorf("one damaged object is worth %d lines in the log", lines)
	}
	var status struct {
		Warnings []string `json:"warnings"`
	}
	require.Until(t, "warning", func() bool {
		s.AdminCall(http.MethodGet, "/v2/GetClusterStatus", nil, &status)
		return strings.Contains(strings.Join(status.Warnings, "\n"), ".sst")
	})

	hangar(t, "--data", s.Dir, "recover", "--yes", "--accept-loss")
	require.Until(t, "the repair ends", func() bool { return len(warnings(t, "http://"+ops+"/health")) == 0 })
	if n, err := listSmall(t.Context(), c); err != nil || n != smallObjects-refused {
		t.Errorf("%d objects are listed after %d of %d were given up: %v", n, refused, smallObjects, err)
	}
	for i := range largeObjects {
		if got, err := Get(t.Context(), c, fmt.Sprintf("large/%d", i)); err != nil && bucketmodel.ErrorCode(err) != "NoSuchKey" || err == nil && got != largeContent(i) {
			t.Errorf("large object %d: %d bytes, %v", i, len(got), err)
		}
	}
}

func put(t *testing.T, c *s3.Client, key, content string) {
	t.Helper()
	_, err := c.PutObject(t.Context(), &s3.PutObjectInput{Bucket: aws.String(harness.Bucket), Key: aws.String(key), Body: strings.NewReader(content)})
	if err != nil {
		t.Fatal(err)
	}
}

// TestDamagedTableHeals corrupts a Badger table of one of three metadata replicas. No request may
// fail, and the node must recover its rows without a restart.
func TestDamagedTableHeals(t *testing.T) {
	t.Parallel()
	cluster := harness.StartCluster(t, "--meta", "3", "--blocks", "3", "--gateways", "1", "--restart", "100ms")
	c := harness.SDK(cluster.S3[0])
	storeSmall(t, c)
	var node harness.ClusterProcess
	for _, p := range cluster.Processes {
		if p.Service == "meta" {
			node = p
		}
	}

	rows := filepath.Join(cluster.Dir, node.Name, "rows")
	cluster.Signal(node.Name, syscall.SIGKILL) // the restart flushes the node's memtable to table files
	require.Until(t, "tables", func() bool { _, size := findTable(rows); return size > 0 })
	CorruptTable(t, rows)
	if refused := readSmall(t, c); refused > 0 {
		t.Errorf("%d objects are refused", refused)
	}
	if n, err := listSmall(t.Context(), c); err != nil || n != smallObjects {
		t.Errorf("%d of %d objects are listed: %v", n, smallObjects, err)
	}

	require.Eventually(t, "the node listens again", func() error { _, err := ask(t.Context(), "http://"+node.Ops+"/health"); return err })
	require.Until(t, "the repair ends", func() bool { return len(warnings(t, "http://"+node.Ops+"/health")) == 0 })
	if refused := readSmall(t, c); refused > 0 {
		t.Errorf("%d objects are refused in the end", refused)
	}
}
