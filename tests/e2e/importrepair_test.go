package e2e

import (
	"bytes"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

func TestImportOverwriteRepairsCorruptCopies(t *testing.T) {
	t.Parallel()
	from, to, ctx := sharedServer(t), harness.Start(t), harness.Context(t)
	source := harness.SDK(from.S3)
	plain := newBucket(t, from)
	versioned := newBucket(t, from)
	_, err := source.PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{Bucket: &versioned,
		VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled}})
	require.NoError(t, err)

	bodies := map[string][]byte{plain: content(1, 2<<20), versioned: content(2, 2<<20)}
	for bucket, corrupt := range bodies {
		for key, body := range map[string][]byte{"corrupt": corrupt, "intact": content(3, 100_000)} {
			_, err := source.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: bytes.NewReader(body)})
			require.NoError(t, err)
		}
		moveIn(t, to, bucket)
	}

	hangarOn(t, to, 0, "bucket", "alias", plain, "0-first-alias") // the list of lost objects uses this name
	corruptAndScrub(t, to, bodies[plain][1<<20:], bodies[versioned][1<<20:])
	for bucket := range bodies {
		moveFrom(t, from.S3, to, 6, bucket, "--s3", to.S3)
		if got := moveIn(t, to, bucket, "--overwrite"); got != (moved{Objects: 2, Copied: 1, AlreadyThere: 1}) {
			t.Errorf("%s: %+v", bucket, got)
		}
	}
	wantLost(t, to)
}
