package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// The type `moved` is the JSON summary that hangar import prints for a bucket.
type moved struct {
	Objects, Copied, AlreadyThere, ChangedInTarget, OnlyInTarget, Failed int64
}

// moveIn imports a bucket from the shared server into the given server. With --back, the bucket is
// copied in the opposite direction.
func moveIn(t *testing.T, to *harness.Server, bucket string, more ...string) moved {
	t.Helper()
	return moveFrom(t, sharedServer(t).S3, to, 0, bucket, append([]string{"--s3", to.S3}, more...)...)
}

func moveFrom(t *testing.T, at string, to *harness.Server, exit int, bucket string, more ...string) moved {
	t.Helper()
	out, _, _ := strings.Cut(hangarOn(t, to, exit, append([]string{"import", at, bucket, "--json"}, more...)...), "\nhangar: ")
	var all []moved
	if err := json.Unmarshal([]byte(out), &all); err != nil || len(all) != 1 {
		t.Fatalf("%s: %v", out, err)
	}
	return all[0]
}

// written returns an object's Last-Modified time.
func written(ctx context.Context, t *testing.T, c *s3.Client, bucket, key string) time.Time {
	t.Helper()
	out, err := c.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &bucket, Key: &key})
	require.NoError(t, err)
	return *out.LastModified
}

// history lists all versions of a bucket, with their tags.
func history(ctx context.Context, t *testing.T, c *s3.Client, bucket string) string {
	t.Helper()
	var seen strings.Builder
	out, err := c.ListObjectVersions(ctx, &s3.ListObjectVersionsInput{Bucket: &bucket})
	require.NoError(t, err)
	for _, v := range out.Versions {
		tags, err := c.GetObjectTagging(ctx, &s3.GetObjectTaggingInput{Bucket: &bucket, Key: v.Key, VersionId: v.VersionId})
		require.NoError(t, err)
		fmt.Fprint(&seen, *v.Key, " ", *v.ETag, " ", *v.IsLatest)
		for _, tag := range tags.TagSet {
			fmt.Fprint(&seen, " ", *tag.Key, "=", *tag.Value)
		}
		fmt.Fprintln(&seen)
	}
	fmt.Fprint(&seen, len(out.DeleteMarkers), " deletions")
	return seen.String()
}

// TestImport imports a versioned bucket with a multipart object, repeats the import after changes,
// and copies the bucket back.
func TestImport(t *testing.T) {
	t.Parallel()
	from, to := sharedServer(t), harness.Start(t)
	ctx, bucket := harness.Context(t), newBucket(t, from)
	old, now := harness.SDK(from.S3), harness.SDK(to.S3)
	_, err := old.PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{Bucket: &bucket,
		VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled}})
	require.NoError(t, err)
	put := func(c *s3.Client, key, body string) {
		t.Helper()
		_, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader(body),
			ContentType: aws.String("text/x"), Metadata: map[string]string{"of": body}, Tagging: aws.String("v=" + body)})
		require.NoError(t, err)
	}
	for _, v := range []string{"1", "2", "3"} {
		put(old, "kept", v)
		put(old, "deleted", v)
	}
	_, err = old.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &bucket, Key: aws.String("deleted")})
	require.NoError(t, err)
	upload, err := old.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: &bucket, Key: aws.String("parts")})
	require.NoError(t, err)
	done := &types.CompletedMultipartUpload{}
	for n := int32(1); n <= 2; n++ {
		part, err := old.UploadPart(ctx, &s3.UploadPartInput{Bucket: &bucket, Key: aws.String("parts"), UploadId: upload.UploadId, PartNumber: &n, Body: bytes.NewReader(make([]byte, 5<<20+int(n)))})
		require.NoError(t, err)
		done.Parts = append(done.Parts, types.CompletedPart{PartNumber: aws.Int32(n), ETag: part.ETag})
	}
	_, err = old.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{Bucket: &bucket, Key: aws.String("parts"), UploadId: upload.UploadId, MultipartUpload: done})
	require.NoError(t, err)

	if got := moveIn(t, to, bucket); got != (moved{Objects: 8, Copied: 8}) {
		t.Errorf("got %+v, want 8 of 8 objects copied", got)
	}
	hangarOn(t, to, 0, "bucket", "allow", bucket, harness.AccessKey, "--read", "--write", "--owner")
	if got, want := history(ctx, t, now, bucket), history(ctx, t, old, bucket); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if got, want := states(ctx, t, now, bucket), states(ctx, t, old, bucket); got != want {
		t.Errorf("with the ids of versions got\n%s\nwant\n%s", got, want)
	}
	if got, want := written(ctx, t, now, bucket, "parts"), written(ctx, t, old, bucket, "parts"); !got.Equal(want) {
		t.Errorf("the copy was written at %v, the original at %v", got, want)
	}

	// The final pass copies new versions and keeps changes made in the target.
	put(old, "kept", "4")
	put(old, "new", "1")
	put(now, "deleted", "here")
	put(now, "mine", "1")
	if got := moveIn(t, to, bucket, "--accept-newer"); got != (moved{Objects: 10, Copied: 2, AlreadyThere: 8, ChangedInTarget: 1, OnlyInTarget: 1}) {
		t.Errorf("the last pass: %+v", got)
	}
	if got := moveIn(t, to, bucket, "--back"); got.Failed != 0 || got.Copied != 2 {
		t.Errorf("the way back: %+v", got)
	}
	if got, want := history(ctx, t, old, bucket), history(ctx, t, now, bucket); got != want {
		t.Errorf("after the way back got\n%s\nwant\n%s", got, want)
	}
}

// inFront starts a reverse proxy for a server. The proxy refuses a request with 403 if the given
// filter returns false.
func inFront(t *testing.T, of string, pass func(*http.Request) bool) (at string) {
	t.Helper()
	to, err := url.Parse(of)
	require.NoError(t, err)
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(to)
		r.Out.Host = r.In.Host // the Host header is signed
	}}

	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !pass(r) {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// TestImportResumes checks that a resumed import of a multipart object sends only the missing parts,
// and that --overwrite and --delete make the target match the source.
func TestImportResumes(t *testing.T) {
	t.Parallel()
	from, to := sharedServer(t), harness.Start(t)
	ctx, bucket := harness.Context(t), newBucket(t, from)
	old, now := harness.SDK(from.S3), harness.SDK(to.S3)
	upload, err := old.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: &bucket, Key: aws.String("large")})
	require.NoError(t, err)
	done := &types.CompletedMultipartUpload{}
	for n := int32(1); n <= 3; n++ {
		part, err := old.UploadPart(ctx, &s3.UploadPartInput{Bucket: &bucket, Key: aws.String("large"), UploadId: upload.UploadId, PartNumber: &n, Body: bytes.NewReader(bytes.Repeat([]byte{byte(n)}, 5<<20))})
		require.NoError(t, err)
		done.Parts = append(done.Parts, types.CompletedPart{PartNumber: aws.Int32(n), ETag: part.ETag})
	}
	_, err = old.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{Bucket: &bucket, Key: aws.String("large"), UploadId: upload.UploadId, MultipartUpload: done})
	require.NoError(t, err)

	var closed atomic.Bool
	var uploaded atomic.Int32
	source := inFront(t, from.S3, func(r *http.Request) bool { return !closed.Load() || r.URL.Query().Get("partNumber") != "3" })
	target := inFront(t, to.S3, func(r *http.Request) bool {
		if r.Method == http.MethodPut && r.URL.Query().Has("partNumber") {
			uploaded.Add(1)
		}
		return true
	})
	closed.Store(true)
	const partial = 6
	if got := moveFrom(t, source, to, partial, bucket, "--s3", target); got.Failed != 1 {
		t.Errorf("without a part: %+v", got)
	}
	closed.Store(false)
	uploaded.Store(0)
	if got := moveFrom(t, source, to, 0, bucket, "--s3", target); got != (moved{Objects: 1, Copied: 1}) || uploaded.Load() != 1 {
		t.Errorf("with it: %+v, and %d parts were uploaded", got, uploaded.Load())
	}

	hangarOn(t, to, 0, "bucket", "allow", bucket, harness.AccessKey, "--read", "--write", "--owner")
	for _, key := range []string{"large", "mine"} {
		_, err := now.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader("changed here")})
		require.NoError(t, err)
	}
	if got := moveFrom(t, source, to, partial, bucket, "--s3", to.S3, "--delete"); got != (moved{Objects: 1, ChangedInTarget: 1, OnlyInTarget: 1}) {
		t.Errorf("what was changed in the target: %+v", got)
	}
	report := filepath.Join(t.TempDir(), "report.csv")
	if got := moveIn(t, to, bucket, "--overwrite", "--delete", "--report", report); got != (moved{Objects: 1, Copied: 1}) {
		t.Errorf("told to overwrite and delete: %+v", got)
	}
	lines, err := os.ReadFile(report)
	require.NoError(t, err)
	for _, want := range []string{",large,", ",copied,", ",mine,", ",deleted from the target,"} {
		if !strings.Contains(string(lines), want) {
			t.Errorf("the report has no %q:\n%s", want, lines)
		}
	}
	if got, want := everything(ctx, t, now, bucket), everything(ctx, t, old, bucket); !maps.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// TestImportKeepsConcurrentWrites checks that an import does not overwrite a concurrent write
// to the target, even in a bucket that the import created.
func TestImportKeepsConcurrentWrites(t *testing.T) {
	t.Parallel()
	from, to := sharedServer(t), harness.Start(t)
	ctx, bucket, key := harness.Context(t), newBucket(t, from), "k"
	old, now := harness.SDK(from.S3), harness.SDK(to.S3)
	_, err := old.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader("old")})
	require.NoError(t, err)

	reading, written := make(chan struct{}, 1), make(chan struct{})
	source := inFront(t, from.S3, func(r *http.Request) bool {
		if r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, "/"+key) && !r.URL.Query().Has("tagging") {
			reading <- struct{}{}
			<-written
		}
		return true
	})

	p := harness.Run(t, append(harness.ClientEnv(t.TempDir(), source), "HANGAR_ADMIN_ENDPOINT="+to.Admin, "HANGAR_ADMIN_TOKEN="+harness.AdminToken),
		harness.Bin(t, "hangar"), "import", source, bucket, "--s3", to.S3)
	select {
	case <-reading:
	case <-ctx.Done():
		t.Fatal(p.Output())
	}

	hangarOn(t, to, 0, "bucket", "allow", bucket, harness.AccessKey, "--read", "--write")
	_, err = now.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader("new")})
	require.NoError(t, err)
	close(written)
	if exit, err := p.Wait(time.Minute); err != nil || exit != 6 || !strings.Contains(p.Output(), "changed on both sides") {
		t.Errorf("exit %d, %v\n%s", exit, err, p.Output())
	}

	out, err := now.GetObject(ctx, &s3.GetObjectInput{Bucket: &bucket, Key: &key})
	require.NoError(t, err)
	defer out.Body.Close()

	if body, err := io.ReadAll(out.Body); err != nil || string(body) != "new" {
		t.Errorf("it has %q, %v", body, err)
	}
}

// TestSourceTime checks that only bucket owners can set an object's modification time with
// X-Minio-Source-Mtime.
func TestSourceTime(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	ctx, bucket := harness.Context(t), newBucket(t, s)
	var key struct{ AccessKeyID, SecretAccessKey string }
	require.NoError(t, json.Unmarshal([]byte(hangarOn(t, s, 0, "key", "create", t.Name(), "--json")), &key))
	hangarOn(t, s, 0, "bucket", "allow", bucket, key.AccessKeyID, "--read", "--write")
	then := time.Date(2011, 2, 3, 4, 5, 6, 0, time.UTC)

	for who, c := range map[string]*s3.Client{"owner": harness.SDK(s.S3), "writer": harness.SDKWithKey(s.S3, key.AccessKeyID, key.SecretAccessKey)} {
		_, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &who, Body: strings.NewReader("x")},
			s3.WithAPIOptions(smithyhttp.SetHeaderValue("X-Minio-Source-Mtime", then.Format(time.RFC3339Nano))))
		require.NoError(t, err)
		if got := written(ctx, t, c, bucket, who); got.Equal(then) != (who == "owner") {
			t.Errorf("%s: %v", who, got)
		}
	}
}
