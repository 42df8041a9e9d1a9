package lifetime

import (
	"encoding/json"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// purgeProtectedHistory lets a write key try to erase an object, and recovers it weeks later by a clone
// and by a rewind.
func (w *world) purgeProtectedHistory() {
	ctx := w.t.Context()
	file := name{"protected", "file"}
	w.record("aws s3 mb s3://%s", file.bucket)
	require.Value(w.s3.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &file.bucket}))(w.t)
	w.hangar("bucket", "set", file.bucket, "--protected-history", "30d", "--yes")

	want := drawContent(w.rng, 1000, 500_000)
	written := require.Value(w.put(file, want))(w.t)
	moment := w.now().Add(time.Minute).Format(time.RFC3339)
	w.pass(2 * time.Minute)

	writer := w.createWriter(file.bucket)
	w.record("rclone purge writer:%s", file.bucket)
	require.Value(writer.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &file.bucket, Key: &file.key}))(w.t)
	_, err := writer.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &file.bucket, Key: &file.key, VersionId: &written.ID})
	if err == nil || !strings.Contains(err.Error(), "AccessDenied") {
		w.t.Fatalf("deleting a protected version: got %v, want AccessDenied", err)
	}
	w.passDays(28)

	cloned := name{"recovered", file.key}
	w.hangar("bucket", "clone", file.bucket, cloned.bucket, "--at", moment)
	w.hangar("bucket", "allow", cloned.bucket, harness.AccessKey, "--read")
	w.hangar("bucket", "rewind", file.bucket, "--to", moment, "--yes")

	for _, n := range []name{cloned, file} {
		require.Value(w.read(w.s3, n, nil, want))(w.t)
		w.hangar("bucket", "delete", n.bucket, "--force", "--yes")
	}
}

// createWriter returns a client whose key may read and write a bucket, and is not its owner.
func (w *world) createWriter(bucket string) *s3.Client {
	var key struct{ AccessKeyID, SecretAccessKey string }
	out := w.hangar("key", "create", "writer", "--bucket", bucket, "--read", "--write", "--json")
	require.NoError(w.t, json.Unmarshal([]byte(out), &key))

	return harness.SDK(w.servers[0].S3, func(o *s3.Options) {
		o.Credentials = credentials.NewStaticCredentialsProvider(key.AccessKeyID, key.SecretAccessKey, "")
	})
}
