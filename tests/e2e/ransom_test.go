package e2e

import (
	"path/filepath"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestAThiefCannotDeleteBackups deletes as much as possible from a locked bucket with a backup
// tool's stolen key. The operator then undoes the deletions, and the backup must be intact.
func TestAThiefCannotDeleteBackups(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	ctx, bucket, home := harness.Context(t), newBucket(t, s), t.TempDir()
	hangarOn(t, s, 0, "bucket", "set", bucket, "--lock", "1d")
	var key struct{ AccessKeyID, SecretAccessKey string }
	s.AdminCall("POST", "/v2/CreateKey", map[string]any{"name": bucket}, &key)
	hangarOn(t, s, 0, "bucket", "allow", bucket, key.AccessKeyID, "--read", "--write")

	env := append(harness.ClientEnv(home, s.S3), "AWS_ACCESS_KEY_ID="+key.AccessKeyID, "AWS_SECRET_ACCESS_KEY="+key.SecretAccessKey,
		"RESTIC_REPOSITORY=s3:"+s.S3+"/"+bucket+"/backups")
	src, target := filepath.Join(home, "src"), filepath.Join(home, "restored")
	writeFile(t, filepath.Join(src, "letters"), content(1, 3_000_000))
	harness.Command(t, env, "restic", "init")
	harness.Command(t, env, "restic", "backup", src)

	thief := harness.SDKWithKey(s.S3, key.AccessKeyID, key.SecretAccessKey)
	all, err := thief.ListObjectVersions(ctx, &s3.ListObjectVersionsInput{Bucket: &bucket})
	require.NoError(t, err)
	if len(all.Versions) == 0 {
		t.Fatal("nothing was backed up")
	}
	for _, v := range all.Versions {
		for what, in := range map[string]*s3.DeleteObjectInput{
			"a version":                {Bucket: &bucket, Key: v.Key, VersionId: v.VersionId},
			"a version, past its lock": {Bucket: &bucket, Key: v.Key, VersionId: v.VersionId, BypassGovernanceRetention: new(true)},
		} {
			if _, err := thief.DeleteObject(ctx, in); code(err) != "AccessDenied" {
				t.Fatalf("%s was deleted: %v", what, err)
			}
		}
		_, err := thief.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &bucket, Key: v.Key})
		require.NoError(t, err)
	}
	if _, err := harness.TryCommand(t, env, "restic", "restore", "latest", "--target", target); err == nil {
		t.Fatal("the backup is there after its deletion")
	}
	hangarOn(t, s, 0, "object", "restore", bucket, "")
	harness.Command(t, env, "restic", "restore", "latest", "--target", target)
	same(t, filepath.Join(src, "letters"), filepath.Join(target, src, "letters"))
}
