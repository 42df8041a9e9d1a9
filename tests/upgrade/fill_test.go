package upgrade

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// The constant `loaded` is the key prefix of the objects that are being written when the server is
// killed.
const loaded = "load/"

// body returns n bytes of compressible content: one page, repeated.
func body(seed, n int) []byte {
	page := fmt.Appendf(nil, "%d: ", seed)
	for i := 0; len(page) < 1000; i++ {
		page = fmt.Appendf(page, "%x ", seed*7919+i*i)
	}
	return bytes.Repeat(page, n/len(page)+1)[:n]
}

// fill stores an example of each kind of data that the first release supports.
func (s *store) fill(ctx context.Context) {
	s.t.Helper()
	c, bucket := s.client(), aws.String(harness.Bucket)
	put := func(key string, b []byte, change ...func(*s3.PutObjectInput)) {
		s.t.Helper()
		in := &s3.PutObjectInput{Bucket: bucket, Key: &key, Body: bytes.NewReader(b)}
		for _, f := range change {
			f(in)
		}
		_, err := c.PutObject(ctx, in)
		require.NoError(s.t, err)
	}
	for i, size := range []int{0, 1, 512, 513, 32 << 10, 32<<10 + 1, 1 << 20, 2_500_000} {
		put(fmt.Sprintf("sizes/%d", size), body(i, size))
	}
	for _, a := range types.ChecksumAlgorithm("").Values()[:5] {
		put("sums/"+string(a), body(9, 700), func(in *s3.PutObjectInput) { in.ChecksumAlgorithm = a })
	}
	for _, key := range []string{"a//b/../c", "folder/", "ünï cödé/日本語", "plus+and%25 &<>", strings.Repeat("x", 1000)} {
		put(key, []byte(key))
	}
	put("described", []byte("text"), func(in *s3.PutObjectInput) {
		in.ContentType = aws.String("text/plain; charset=utf-8")
		in.CacheControl = aws.String("max-age=60")
		in.ContentDisposition = aws.String("inline")
		in.Metadata, in.StorageClass = map[string]string{"who": "me"}, types.StorageClassStandardIa
	})
	put("overwritten", body(1, 40_000))
	put("overwritten", []byte("new"))
	put("deleted", body(2, 40_000))
	_, err := c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: bucket, Key: aws.String("deleted")})
	require.NoError(s.t, err)
	s.fillUploads(ctx, c, bucket)
	s.fillSettings(ctx, c)

	items := s.items(harness.Bucket)
	require.NoError(s.t, items.InsertItem(ctx, "mail", "inbox", "", []byte("one")))
	require.NoError(s.t, items.InsertItem(ctx, "mail", "conflict", "", []byte("left")))
	require.NoError(s.t, items.InsertItem(ctx, "mail", "conflict", "", []byte("right")))
	require.NoError(s.t, items.InsertItem(ctx, "other", "größe", "", body(3, 100_000)))
	require.NoError(s.t, items.InsertItem(ctx, "mail", "deleted", "", []byte("gone")))
	gone, err := items.ReadItem(ctx, "mail", "deleted")
	require.NoError(s.t, err)
	require.NoError(s.t, items.DeleteItem(ctx, "mail", "deleted", gone.Token))
}

func (s *store) fillUploads(ctx context.Context, c *s3.Client, bucket *string) {
	for _, key := range []string{"parts", "unfinished"} {
		up, err := c.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: bucket, Key: &key, Metadata: map[string]string{"in": "parts"}, ChecksumAlgorithm: types.ChecksumAlgorithmSha256})
		require.NoError(s.t, err)
		var parts []types.CompletedPart
		for n, size := range map[int32]int{1: 5 << 20, 7: 12_345} {
			p, err := c.UploadPart(ctx, &s3.UploadPartInput{Bucket: bucket, Key: &key, UploadId: up.UploadId, PartNumber: &n,
				Body: bytes.NewReader(body(int(n), size)), ChecksumAlgorithm: types.ChecksumAlgorithmSha256})
			require.NoError(s.t, err)
			parts = append(parts, types.CompletedPart{PartNumber: &n, ETag: p.ETag, ChecksumSHA256: p.ChecksumSHA256})
		}

		if *parts[0].PartNumber > *parts[1].PartNumber {
			parts[0], parts[1] = parts[1], parts[0]
		}
		if key == "parts" {
			_, err = c.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{Bucket: bucket, Key: &key, UploadId: up.UploadId, MultipartUpload: &types.CompletedMultipartUpload{Parts: parts}})
			require.NoError(s.t, err)
		}
	}
}

func (s *store) fillSettings(ctx context.Context, c *s3.Client) {
	s.call(http.MethodPost, "UpdateKey?id="+harness.AccessKey, map[string]any{"allow": map[string]any{"createBucket": true}}, nil)
	second := aws.String("second")
	_, err := c.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: second})
	require.NoError(s.t, err)
	_, err = c.PutBucketCors(ctx, &s3.PutBucketCorsInput{Bucket: second, CORSConfiguration: &types.CORSConfiguration{CORSRules: []types.CORSRule{{
		ID: aws.String("app"), AllowedOrigins: []string{"https://app.example.org"}, AllowedMethods: []string{"GET", "PUT"}, AllowedHeaders: []string{"*"}, MaxAgeSeconds: aws.Int32(3600),
	}}}})
	require.NoError(s.t, err)
	_, err = c.PutBucketLifecycleConfiguration(ctx, &s3.PutBucketLifecycleConfigurationInput{Bucket: second, LifecycleConfiguration: &types.BucketLifecycleConfiguration{Rules: []types.LifecycleRule{{
		ID: aws.String("old"), Status: types.ExpirationStatusEnabled, Filter: &types.LifecycleRuleFilter{Prefix: aws.String("tmp/")},
		AbortIncompleteMultipartUpload: &types.AbortIncompleteMultipartUpload{DaysAfterInitiation: aws.Int32(7)},
	}}}})
	require.NoError(s.t, err)
	var b struct{ ID string }
	s.call(http.MethodGet, "GetBucketInfo?globalAlias=second", nil, &b)
	s.call(http.MethodPost, "UpdateBucket?id="+b.ID, map[string]any{
		"quotas": map[string]any{"maxSize": 1_000_000_000, "maxObjects": 12_345}, "websiteAccess": map[string]any{"enabled": true, "indexDocument": "index.html"},
	}, nil)
	var phone struct{ AccessKeyID string }
	s.call(http.MethodPost, "CreateKey", map[string]any{"name": "phone"}, &phone)
	s.call(http.MethodPost, "AllowBucketKey", map[string]any{"bucketId": b.ID, "accessKeyId": phone.AccessKeyID, "permissions": map[string]any{"read": true}}, nil)
	s.call(http.MethodPost, "AddBucketAlias", map[string]any{"bucketId": b.ID, "globalAlias": "zweiter"}, nil)
	s.call(http.MethodPost, "AddBucketAlias", map[string]any{"bucketId": b.ID, "accessKeyId": phone.AccessKeyID, "localAlias": "mine"}, nil)
	s.call(http.MethodPost, "CreateAdminToken", map[string]any{"name": "reader", "scope": []string{"ListBuckets"}}, nil)
}

// load writes objects, calls kill in the middle of that, and returns the sizes of the acknowledged
// objects by key. An object's content is body(size, size).
func (s *store) load(ctx context.Context, kill func()) map[string]int {
	const killAfter = 30
	ctx, stop := context.WithCancel(ctx)
	defer stop()

	acked := map[string]int{}
	enough := make(chan struct{})
	var mu sync.Mutex // guards acked
	var wg sync.WaitGroup
	for w := range 4 {
		wg.Go(func() {
			c := harness.SDK(s.s3, func(o *s3.Options) { o.RetryMaxAttempts = 1 })
			for i := 0; ctx.Err() == nil; i++ {
				key := fmt.Sprintf("%s%d/%d", loaded, w, i)
				size := []int{100, 5_000, 60_000}[i%3]
				_, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: aws.String(harness.Bucket), Key: &key, Body: bytes.NewReader(body(size, size))})
				if err != nil {
					continue
				}

				mu.Lock()
				acked[key] = size
				if len(acked) == killAfter {
					close(enough)
				}
				mu.Unlock()
			}
		})
	}

	select {
	case <-enough:
	case <-ctx.Done():
		s.t.Fatal("too few writes were acknowledged")
	}
	kill()
	stop()
	wg.Wait()
	return acked
}
