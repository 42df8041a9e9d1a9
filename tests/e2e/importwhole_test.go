package e2e

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// reticent starts a proxy for an import source. While the returned status variable is not 0, the
// proxy answers requests for the given subresources with that status, and removes the response
// headers that have the given prefix.
func reticent(t *testing.T, of, hide string, subresources ...string) (at string, refuse *atomic.Int32) {
	t.Helper()
	to, err := url.Parse(of)
	require.NoError(t, err)
	refuse = &atomic.Int32{}
	proxy := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(to); r.Out.Host = r.In.Host },
		ModifyResponse: func(r *http.Response) error {
			for name := range r.Header {
				if hide != "" && refuse.Load() != 0 && strings.HasPrefix(name, hide) {
					r.Header.Del(name)
				}
			}
			return nil
		},
	}

	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if code := int(refuse.Load()); code != 0 && slices.ContainsFunc(subresources, r.URL.Query().Has) {
			w.WriteHeader(code)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	return s.URL, refuse
}

// letters writes one version of an object for each letter of the given string, and a delete marker
// for each "-". The results are the version ids.
func letters(ctx context.Context, t *testing.T, c *s3.Client, bucket, key, all string) (ids []string) {
	t.Helper()
	for _, l := range strings.Split(all, "") {
		if l == "-" {
			out, err := c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &bucket, Key: &key})
			require.NoError(t, err)
			ids = append(ids, *out.VersionId)
			continue
		}
		out, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader(l), Tagging: aws.String("is=" + l)})
		require.NoError(t, err)
		ids = append(ids, aws.ToString(out.VersionId))
	}
	return ids
}

func keepVersions(ctx context.Context, t *testing.T, c *s3.Client, bucket string) {
	t.Helper()
	_, err := c.PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{Bucket: &bucket,
		VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled}})
	require.NoError(t, err)
}

// TestImportAsksForVersions checks that a source is not treated as unversioned when
// GetBucketVersioning fails, and that a later run adds the versions that a --partial import
// skipped.
func TestImportAsksForVersions(t *testing.T) {
	t.Parallel()
	from, to := sharedServer(t), harness.Start(t)
	ctx, bucket := harness.Context(t), newBucket(t, from)
	old, now := harness.SDK(from.S3), harness.SDK(to.S3)
	keepVersions(ctx, t, old, bucket)
	letters(ctx, t, old, bucket, "k", "abc")
	source, refuse := reticent(t, from.S3, "", "versioning")

	refuse.Store(http.StatusServiceUnavailable)
	out := hangarOn(t, to, 1, "import", source, bucket, "--s3", to.S3)
	if !strings.Contains(out, "the source does not report old versions") {
		t.Errorf("a busy source: %s", out)
	}
	refuse.Store(http.StatusForbidden)
	if out := hangarOn(t, to, 1, "import", source, bucket, "--s3", to.S3); !strings.Contains(out, "s3:GetBucketVersioning") {
		t.Errorf("a key that may not ask: %s", out)
	}
	if got := moveFrom(t, source, to, 0, bucket, "--s3", to.S3, "--partial"); got != (moved{Objects: 1, Copied: 1}) {
		t.Errorf("without what the key may not read: %+v", got)
	}
	refuse.Store(0)
	if got := moveFrom(t, source, to, 6, bucket, "--s3", to.S3); got != (moved{Objects: 3, Copied: 3, OnlyInTarget: 1}) {
		t.Errorf("once it tells: %+v", got)
	}
	moveFrom(t, source, to, 0, bucket, "--s3", to.S3, "--delete")
	hangarOn(t, to, 0, "bucket", "allow", bucket, harness.AccessKey, "--read", "--write", "--owner")
	if got, want := history(ctx, t, now, bucket), history(ctx, t, old, bucket); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// TestImportDetectsHiddenTagsAndLocks covers sources that omit the tagging and Object Lock headers when
// the access key may not read them. The import must report such an object as failed, instead of
// copying the object without its tags or legal hold.
func TestImportDetectsHiddenTagsAndLocks(t *testing.T) {
	t.Parallel()
	from, to := sharedServer(t), harness.Start(t)
	ctx, bucket := harness.Context(t), newBucket(t, from)
	old := harness.SDK(from.S3)
	letters(ctx, t, old, bucket, "tagged", "a")
	source, refuse := reticent(t, from.S3, "X-Amz-Tagging-Count", "tagging")
	refuse.Store(http.StatusForbidden)
	const partial = 6
	if got := moveFrom(t, source, to, partial, bucket, "--s3", to.S3); got.Failed != 1 || got.Copied != 0 {
		t.Errorf("hidden tags: %+v", got)
	}
	refuse.Store(0)
	if got := moveFrom(t, source, to, 0, bucket, "--s3", to.S3); got != (moved{Objects: 1, Copied: 1}) {
		t.Errorf("once they are told: %+v", got)
	}

	locked := bucket + "-locked"
	_, err := old.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &locked, ObjectLockEnabledForBucket: aws.Bool(true)})
	require.NoError(t, err)
	_, err = old.PutObject(ctx, &s3.PutObjectInput{Bucket: &locked, Key: aws.String("held"), Body: strings.NewReader("x"), ObjectLockLegalHoldStatus: types.ObjectLockLegalHoldStatusOn})
	require.NoError(t, err)
	source, refuse = reticent(t, from.S3, "X-Amz-Object-Lock", "legal-hold")
	refuse.Store(http.StatusForbidden)
	if got := moveFrom(t, source, to, partial, locked, "--s3", to.S3); got.Failed != 1 || got.Copied != 0 {
		t.Errorf("a hidden legal hold: %+v", got)
	}
	refuse.Store(0)
	moveFrom(t, source, to, 0, locked, "--s3", to.S3)
	hangarOn(t, to, 0, "bucket", "allow", locked, harness.AccessKey, "--read", "--owner")
	hold, err := harness.SDK(to.S3).GetObjectLegalHold(ctx, &s3.GetObjectLegalHoldInput{Bucket: &locked, Key: aws.String("held")})
	if err != nil || hold.LegalHold.Status != types.ObjectLockLegalHoldStatusOn {
		t.Errorf("the copy's legal hold: %+v, %v", hold, err)
	}
}

// TestImportComparesHistories permanently deletes a version in the source and adds newer versions
// between two imports.
func TestImportComparesHistories(t *testing.T) {
	t.Parallel()
	from, to := sharedServer(t), harness.Start(t)
	ctx, bucket := harness.Context(t), newBucket(t, from)
	old, now := harness.SDK(from.S3), harness.SDK(to.S3)
	keepVersions(ctx, t, old, bucket)

	erased := map[string]string{}
	for key, gone := range map[string]int{"first": 0, "middle": 2, "newest": 3} {
		ids := letters(ctx, t, old, bucket, key, "ab-d")
		erased[key] = ids[gone]
	}
	moveIn(t, to, bucket)
	for key, id := range erased {
		_, err := old.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &bucket, Key: &key, VersionId: &id})
		require.NoError(t, err)
		letters(ctx, t, old, bucket, key, "e-")
	}

	if got := moveFrom(t, from.S3, to, 6, bucket, "--s3", to.S3); got.Failed != 0 || got.ChangedInTarget != 0 || got.OnlyInTarget != 3 {
		t.Errorf("got %+v, want no failed or changed objects, and 3 only in the target", got)
	}
	moveIn(t, to, bucket, "--delete")
	hangarOn(t, to, 0, "bucket", "allow", bucket, harness.AccessKey, "--read", "--write", "--owner")
	if got, want := history(ctx, t, now, bucket), history(ctx, t, old, bucket); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
