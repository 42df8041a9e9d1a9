package e2e

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestImportMadeUpETags imports from an SSE-KMS store, where an ETag looks like an MD5 but is not
// the MD5 of the content. Unchanged objects must not be copied again.
func TestImportMadeUpETags(t *testing.T) {
	t.Parallel()
	from, to := sharedServer(t), harness.Start(t)
	ctx, bucket := harness.Context(t), newBucket(t, from)
	put := func(store *harness.Server, key, body string, ago time.Duration) {
		at := time.Now().Add(-ago).UTC().Format(time.RFC3339Nano) // listings have a resolution of one second
		_, err := harness.SDK(store.S3).PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader(body)},
			s3.WithAPIOptions(smithyhttp.SetHeaderValue("X-Minio-Source-Mtime", at)))
		require.NoError(t, err)
	}

	put(from, "a", "first", 3*time.Hour)
	put(from, "b", "first", 3*time.Hour)
	source := sealing(t, from.S3)
	for _, step := range []struct {
		change *harness.Server
		want   moved
	}{
		{nil, moved{Objects: 2, Copied: 2}},
		{nil, moved{Objects: 2, AlreadyThere: 2}},
		{from, moved{Objects: 2, Copied: 1, AlreadyThere: 1}},
		{to, moved{Objects: 2, AlreadyThere: 1, ChangedInTarget: 1}},
	} {
		switch step.change {
		case from:
			put(from, "b", "other", 2*time.Hour)
		case to:
			hangarOn(t, to, 0, "bucket", "allow", bucket, harness.AccessKey, "--write")
			put(to, "b", "third", time.Hour)
		}
		if got := moveFrom(t, source, to, 0, bucket, "--s3", to.S3, "--accept-plaintext", "--accept-newer"); got != step.want {
			t.Errorf("%+v, want %+v", got, step.want)
		}
	}
}

// TestImportBackToMadeUpETags copies small, large and multipart objects back to an SSE-KMS store.
func TestImportBackToMadeUpETags(t *testing.T) {
	t.Parallel()
	old, from := sharedServer(t), harness.Start(t)
	ctx, bucket := harness.Context(t), newBucket(t, old)
	source, target := harness.SDK(from.S3), harness.SDK(old.S3)
	_, err := source.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &bucket})
	require.NoError(t, err)

	for key, size := range map[string]int{"large": 1 << 20, "small": 5} {
		_, err = source.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader(strings.Repeat("x", size))})
		require.NoError(t, err)
	}

	parts := "parts"
	up, err := source.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: &bucket, Key: &parts})
	require.NoError(t, err)
	part, err := source.UploadPart(ctx, &s3.UploadPartInput{Bucket: &bucket, Key: &parts, UploadId: up.UploadId, PartNumber: aws.Int32(1), Body: strings.NewReader("part")})
	require.NoError(t, err)

	_, err = source.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{Bucket: &bucket, Key: &parts, UploadId: up.UploadId,
		MultipartUpload: &types.CompletedMultipartUpload{Parts: []types.CompletedPart{{PartNumber: aws.Int32(1), ETag: part.ETag}}}})
	require.NoError(t, err)
	if got, want := moveFrom(t, sealing(t, old.S3), from, 0, bucket, "--s3", from.S3, "--back"), (moved{Objects: 3, Copied: 3}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}

	for _, key := range []string{"large", "small", parts} {
		_, err := target.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &bucket, Key: &key})
		require.NoError(t, err)
	}
}

// sealing starts a proxy that makes a store look as if it used SSE-KMS, with ETags that are not the
// content's MD5.
func sealing(t *testing.T, store string) string {
	t.Helper()
	at, err := url.Parse(store)
	require.NoError(t, err)
	tag := regexp.MustCompile(`("|&quot;)[0-9a-f]{32}`)
	other := func(text []byte) []byte {
		return tag.ReplaceAllFunc(text, func(s []byte) []byte { s = slices.Clone(s); slices.Reverse(s[len(s)-32:]); return s })
	}

	server := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(at); r.Out.Host = r.In.Host },
		ModifyResponse: func(r *http.Response) error {
			r.Header.Set("X-Amz-Server-Side-Encryption", "aws:kms")
			if r.Request.URL.Query().Has("partNumber") {
				return nil // the store needs the real part ETag to complete the upload
			}
			if tag := r.Header.Get("ETag"); tag != "" {
				r.Header.Set("ETag", string(other([]byte(tag))))
				return nil
			}
			text, err := io.ReadAll(r.Body)
			r.Body = io.NopCloser(bytes.NewReader(other(text)))
			return err
		},
	})
	t.Cleanup(server.Close)
	return server.URL
}
