package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestImportOfTheSameContent writes an object again between imports, with the same size and ETag.
func TestImportOfTheSameContent(t *testing.T) {
	t.Parallel()
	old, hangar, ctx := sharedServer(t), harness.Start(t), harness.Context(t)
	for _, c := range []struct {
		name            string
		suspended, back bool
		// colour is the metadata of the second write. The first is red, and only it has a tag.
		colour string
		copied int64
	}{
		{name: "other metadata", colour: "blue", copied: 1},
		{name: "only a later time", colour: "red"},
		{name: "suspended", suspended: true, colour: "blue", copied: 1},
		{name: "suspended, only other tags", suspended: true, colour: "red", copied: 1},
		{name: "suspended, back", suspended: true, back: true, colour: "blue", copied: 1},
	} {
		bucket, key := newBucket(t, old), "k"
		source, target := harness.SDK(old.S3), harness.SDK(hangar.S3)
		if c.suspended {
			require.Value(source.PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{Bucket: &bucket,
				VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusSuspended}}))(t)
		}
		moveIn(t, hangar, bucket)
		hangar.Hangar("bucket", "allow", bucket, harness.AccessKey, "--read", "--write", "--owner")

		flags := []string{"--delete"}
		if c.back {
			source, target = target, source
			flags = append(flags, "--back")
		}

		yesterday := smithyhttp.SetHeaderValue("X-Minio-Source-Mtime", time.Now().AddDate(0, 0, -1).Format(time.RFC3339))
		require.Value(source.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader("same"),
			Metadata: map[string]string{"colour": "red"}, Tagging: new("write=first")}, s3.WithAPIOptions(yesterday)))(t)
		moveIn(t, hangar, bucket, flags...)
		require.Value(source.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader("same"),
			Metadata: map[string]string{"colour": c.colour}}))(t)

		for _, copied := range []int64{c.copied, 0} {
			if got := moveIn(t, hangar, bucket, flags...); got.Copied != copied || got.ChangedInTarget != 0 {
				t.Errorf("%s: got %+v, want %d copied and no conflict", c.name, got, copied)
			}

			head := require.Value(target.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &bucket, Key: &key}))(t)
			if got := head.Metadata["colour"]; got != c.colour {
				t.Errorf("%s: the copy is %s, want %s", c.name, got, c.colour)
			}
			if got := history(ctx, t, target, bucket); strings.Contains(got, "write=first") {
				t.Errorf("%s: the target still has the tag of the first write:\n%s", c.name, got)
			}
		}
	}
}

func TestImportDeletesByIDWithinOneSecond(t *testing.T) {
	t.Parallel()
	old, hangar, ctx := sharedServer(t), harness.Start(t), harness.Context(t)
	source, target := harness.SDK(old.S3), harness.SDK(hangar.S3)
	bucket, key := newBucket(t, old), "k"
	yesterday := smithyhttp.SetHeaderValue("X-Minio-Source-Mtime", time.Now().AddDate(0, 0, -1).Format(time.RFC3339))
	put := func(tag string) {
		in := &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader("same"), Tagging: &tag}
		require.Value(source.PutObject(ctx, in, s3.WithAPIOptions(yesterday)))(t)
	}

	put("write=first")
	keepVersions(ctx, t, source, bucket)
	put("write=second")
	moveIn(t, hangar, bucket)
	hangar.Hangar("bucket", "allow", bucket, harness.AccessKey, "--read")

	require.Value(source.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &bucket, Key: &key, VersionId: new("null")}))(t)
	moveIn(t, hangar, bucket, "--delete")
	if got, want := history(ctx, t, target, bucket), history(ctx, t, source, bucket); got != want {
		t.Errorf("versions after the import: got %q, want %q", got, want)
	}
}
