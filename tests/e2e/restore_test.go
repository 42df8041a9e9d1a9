package e2e

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestRestoreRepairsALostDisk removes a server's block disk but keeps its metadata. The restore must
// copy the blocks back, although the rows already match the backup.
func TestRestoreRepairsALostDisk(t *testing.T) {
	t.Parallel()
	ctx := harness.Context(t)
	disk := t.TempDir()
	spare := t.TempDir()
	place := t.TempDir()
	s := harness.Start(t, "HANGAR_BLOCKS_DATA_DIRS="+disk)
	require.NoError(t, put(ctx, harness.SDK(s.S3), "whole", content(1, 3<<20)))
	require.NoError(t, put(ctx, harness.SDK(s.S3), "changed", content(2, 2<<20)))
	hangarOn(t, s, 0, "backup", place, "--new")
	require.NoError(t, put(ctx, harness.SDK(s.S3), "changed", content(3, 2<<20)))
	s.Stop()
	require.NoError(t, os.RemoveAll(disk))
	s = harness.StartOn(t, s.Dir, "HANGAR_BLOCKS_DATA_DIRS="+disk+"=lost,"+spare)
	c := harness.SDK(s.S3)

	const partial = 6
	out := hangarOn(t, s, partial, "restore", place)
	if !strings.Contains(out, "1 unreadable object repaired") || !strings.Contains(out, "1 unreadable, and changed since the backup") || !strings.Contains(out, harness.Bucket+"/changed") {
		t.Errorf("it says %s", out)
	}
	hangarOn(t, s, 0, "restore", place, "--bucket", harness.Bucket, "--overwrite")
	for key, want := range map[string][]byte{"whole": content(1, 3<<20), "changed": content(2, 2<<20)} {
		got, err := c.GetObject(ctx, &s3.GetObjectInput{Bucket: aws.String(harness.Bucket), Key: &key})
		require.NoError(t, err)
		if body, err := io.ReadAll(got.Body); err != nil || string(body) != string(want) {
			t.Errorf("%s has %d bytes, %v", key, len(body), err)
		}
	}
}

// TestRestoreIsComplete checks that a restore brings back object ACLs, and that it only reports
// changed bucket settings unless --settings is given.
func TestRestoreIsComplete(t *testing.T) {
	t.Parallel()
	ctx, place := harness.Context(t), filepath.Join(t.TempDir(), "usb")
	s := harness.Start(t)
	c := harness.SDK(s.S3)
	bucket := aws.String(harness.Bucket)
	key := aws.String("cat")
	_, err := c.PutBucketOwnershipControls(ctx, &s3.PutBucketOwnershipControlsInput{Bucket: bucket, OwnershipControls: &types.OwnershipControls{
		Rules: []types.OwnershipControlsRule{{ObjectOwnership: types.ObjectOwnershipObjectWriter}}}})
	require.NoError(t, err)
	_, err = c.PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: key, Body: strings.NewReader("picture"), ACL: types.ObjectCannedACLPublicRead})
	require.NoError(t, err)
	_, err = c.PutBucketLifecycleConfiguration(ctx, &s3.PutBucketLifecycleConfigurationInput{Bucket: bucket, LifecycleConfiguration: &types.BucketLifecycleConfiguration{
		Rules: []types.LifecycleRule{{ID: aws.String("tmp"), Status: types.ExpirationStatusEnabled, Filter: &types.LifecycleRuleFilter{Prefix: aws.String("tmp/")},
			Expiration: &types.LifecycleExpiration{Days: aws.Int32(1)}}}}})
	require.NoError(t, err)
	hangarOn(t, s, 0, "backup", place, "--new")
	_, err = c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: bucket, Key: key})
	require.NoError(t, err)
	_, err = c.DeleteBucketLifecycle(ctx, &s3.DeleteBucketLifecycleInput{Bucket: bucket})
	require.NoError(t, err)

	if out := hangarOn(t, s, 0, "restore", place); !strings.Contains(out, "lifecycle of bucket "+harness.Bucket) {
		t.Errorf("nothing is said of the lifecycle rules that are not back: %s", out)
	}
	answer, err := http.Get(s.S3 + "/" + harness.Bucket + "/cat")
	require.NoError(t, err)
	require.NoError(t, answer.Body.Close())
	if answer.StatusCode != http.StatusOK {
		t.Errorf("who has no key gets %s", answer.Status)
	}
	var done struct{ Set []any }
	require.NoError(t, json.Unmarshal([]byte(hangarOn(t, s, 0, "restore", place, "--settings", "--json")), &done))
	rules, err := c.GetBucketLifecycleConfiguration(ctx, &s3.GetBucketLifecycleConfigurationInput{Bucket: bucket})
	if err != nil || len(rules.Rules) != 1 || len(done.Set) > 0 {
		t.Errorf("%+v, %v; left: %v", rules, err, done.Set)
	}
}
