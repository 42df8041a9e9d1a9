package e2e

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/consoletest"
	"hangar.example/hangar.git/tests/harness"
)

func TestWriteKeyCannotDestroyProtectedHistory(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	ctx, c, bucket := harness.Context(t), harness.SDK(s.S3), newBucket(t, s)
	key := "cat"
	hangarOn(t, s, 0, "bucket", "set", bucket, "--protected-history", "30d", "--lock", "on")
	hangarOn(t, s, 1, "bucket", "set", bucket, "--history", "1d")
	hangarOn(t, s, 0, "bucket", "deny", bucket, harness.AccessKey, "--owner")

	first, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader("good")})
	require.NoError(t, err)
	putLocked := func(days int) error {
		_, err := c.PutObject(ctx, &s3.PutObjectInput{
			Bucket: &bucket, Key: new("locked"), Body: strings.NewReader("junk"),
			ObjectLockMode: types.ObjectLockModeGovernance, ObjectLockRetainUntilDate: new(time.Now().AddDate(0, 0, days)),
		})
		return err
	}
	require.NoError(t, putLocked(29))

	refused := map[string]error{"upload with a long retention": putLocked(31)}
	_, refused["delete by id"] = c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &bucket, Key: &key, VersionId: first.VersionId})
	_, refused["upload with a legal hold"] = c.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: &bucket, Key: &key, ObjectLockLegalHoldStatus: "ON"})
	_, refused["long retention"] = c.PutObjectRetention(ctx, &s3.PutObjectRetentionInput{
		Bucket: &bucket, Key: &key, Retention: &types.ObjectLockRetention{Mode: "COMPLIANCE", RetainUntilDate: new(time.Now().AddDate(90, 0, 0))},
	})
	for name, err := range refused {
		if code(err) != "AccessDenied" {
			t.Errorf("%s: got %v, want AccessDenied", name, err)
		}
	}

	good := time.Now().Format(time.RFC3339Nano)
	batch, err := c.DeleteObjects(ctx, &s3.DeleteObjectsInput{
		Bucket: &bucket, Delete: &types.Delete{Objects: []types.ObjectIdentifier{{Key: &key, VersionId: first.VersionId}, {Key: &key}}},
	})
	require.NoError(t, err)
	if len(batch.Errors) != 1 || len(batch.Deleted) != 1 {
		t.Errorf("batch: got %d refusals and %d deletions, want one of each", len(batch.Errors), len(batch.Deleted))
	}

	rewind := func(status int, pattern string, args ...string) []string {
		t.Helper()
		out := hangarOn(t, s, status, append([]string{"bucket", "rewind", bucket, "--yes"}, args...)...)
		match := regexp.MustCompile("(?s)" + pattern).FindStringSubmatch(out)
		if match == nil {
			t.Fatalf("%v: want output that matches %q, got:\n%s", args, pattern, out)
		}
		return match
	}
	hangarOn(t, s, 0, "bucket", "set", bucket, "--setting", "maxBytes=10")
	id := rewind(0, `1 undeleted.*grows by 4 B.*will be refused.*Active keys.*--undo (\w+)`, "--to", good)[1]
	rewind(0, "2 unchanged.*--undo "+id, "--resume", id)
	rewind(0, "1 deleted", "--undo", id)
	rewind(0, "1 kept", "--resume", id, "--dry-run")
	rewind(6, "1 kept", "--resume", id)
	rewind(0, "complete +1 +before "+id, "--list")
	rewind(1, "has the prefix", "--to", good, "--prefix", "/cat")

	hangarOn(t, s, 0, "bucket", "set", bucket, "--setting", "maxBytes=null")
	hangarOn(t, s, 0, "bucket", "allow", bucket, harness.AccessKey, "--owner")
	require.NoError(t, putLocked(31))
	_, err = c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &bucket, Key: &key, VersionId: first.VersionId})
	require.NoError(t, err)
}

func TestWriteKeyUndeletesInProtectedHistory(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	bucket := "protected"
	key := "a cat+1.txt"

	b := consoletest.Open(t)
	b.SignIn(s.Admin, harness.AdminToken)
	b.Visit("Buckets")
	b.Press("New bucket")
	b.Fill("Name", bucket)
	b.Fill("Protected history: days for which the bucket can be rewound", "30")
	b.Press("Create")
	b.Shows("Deleted files")
	hangarOn(t, s, 0, "bucket", "deny", bucket, harness.AccessKey, "--owner")
	hangarOn(t, s, 0, "bucket", "allow", bucket, harness.AccessKey, "--read", "--write")
	hangarOn(t, s, 1, "access", "check", harness.AccessKey, "s3:DeleteObjectVersion", bucket+"/"+key)

	c := harness.SDK(s.S3)
	_, err := c.PutObject(t.Context(), &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader("good")})
	require.NoError(t, err)
	_, err = c.DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: &bucket, Key: &key})
	require.NoError(t, err)

	b.Visit("Buckets")
	b.Press("Sign out")
	b.Shows("Your files")
	b.Eval(`const [id, secret] = document.querySelectorAll('form input'); [id.value, secret.value] = args; id.form.requestSubmit();`, harness.AccessKey, harness.SecretKey)
	b.Press(bucket)
	b.Press("Deleted files")
	b.Press("Restore")
	b.Shows(key + " restored.")

	_, err = c.HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: &bucket, Key: &key})
	require.NoError(t, err)
}
