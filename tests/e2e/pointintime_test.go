package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/consoletest"
	"hangar.example/hangar.git/tests/harness"
)

// TestHistoryCommands covers the settings, refusals and exit codes around rewind and clone.
func TestHistoryCommands(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	ctx, c, bucket := harness.Context(t), harness.SDK(s.S3), newBucket(t, s)
	prints := func(status int, text string, args ...string) {
		t.Helper()
		if out := hangarOn(t, s, status, args...); !strings.Contains(out, text) {
			t.Errorf("%v does not print %q:\n%s", args, text, out)
		}
	}
	prints(1, "keeps no history", "bucket", "rewind", bucket, "--to", "1h", "--yes")
	prints(0, "Versioning is not enabled", "object", "restore", bucket, "cat.jpg")
	prints(2, "whole days", "bucket", "set", bucket, "--history", "36h")
	prints(0, "1 rule", "bucket", "set", bucket, "--setting", `lifecycle=[{"id":"own","enabled":true,"abortUploadsAfterDays":1}]`)
	prints(0, "at least 30 days", "bucket", "set", bucket, "--history", "30d")
	file := filepath.Join(t.TempDir(), "hangar.yaml")
	writeFile(t, file, []byte("buckets: {"+bucket+": {history: 2w}}"))
	hangarOn(t, s, 0, "apply", file)
	prints(0, "at least 14 days", "bucket", "info", bucket)
	prints(0, "2 rules", "bucket", "info", bucket)

	for _, key := range []string{"cat.jpg", "cat.jpg.bak"} {
		_, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader(strings.Repeat("x", 417))})
		require.NoError(t, err)
		_, err = c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &bucket, Key: &key})
		require.NoError(t, err)
	}
	prints(0, "834 B", "bucket", "list", "--sizes")
	prints(0, "1 object", "object", "restore", bucket, "cat.jpg")
	prints(0, "0 objects", "object", "restore", bucket, "cat.jpg", "--exact")
	prints(0, "1 object", "object", "restore", bucket, "cat")
	prints(6, "2 skipped, because the history is incomplete", "bucket", "rewind", bucket, "--to", "1d", "--yes")
	prints(1, "in the future", "bucket", "rewind", bucket, "--to", "2100-01-01", "--yes")

	var info adminv2.BucketInfo
	s.AdminCall("GET", "/v2/GetBucketInfo?globalAlias="+bucket, nil, &info)
	clone := bucket + "-clone"
	s.AdminCall("POST", "/v2/CloneBucket", adminv2.Clone{BucketID: info.ID, Name: clone}, nil) // an interrupted run
	prints(0, "unfinished. Resume with", "bucket", "info", clone)
	prints(0, "2 already in the clone", "bucket", "clone", bucket, clone)
	prints(1, clone, "bucket", "clone", bucket, clone)
	prints(1, bucket, "bucket", "clone", clone, bucket)
	if _, err := c.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: &clone}); code(err) != "AccessDenied" {
		t.Errorf("a key of the source lists the clone: %v", err)
	}
}

// TestConsoleUndo sets a history, restores more deleted files than the dialog lists, and rewinds.
func TestConsoleUndo(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	ctx, c, b := harness.Context(t), harness.SDK(s.S3), consoletest.Open(t)
	b.SignIn(s.Admin, harness.AdminToken)
	b.Visit("Buckets")
	b.Press("Settings of " + harness.Bucket)
	b.Press("Change History")
	b.Fill("Days for which overwritten and deleted files are kept", "30")
	b.Press("Next")
	b.Press("Save")
	b.DialogClosed()
	b.Shows("at least 30 days, protected")
	b.CheckLayout("history")
	empty := time.Now()
	require.Until(t, "the next second, since the form takes whole seconds", func() bool { return time.Now().Unix() > empty.Unix() })
	for i := range 510 {
		_, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: new(harness.Bucket), Key: new(fmt.Sprint(i)), Body: strings.NewReader("x")})
		require.NoError(t, err)
	}

	wantFiles := func(want int) {
		t.Helper()
		list, err := c.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: new(harness.Bucket)})
		require.NoError(t, err)
		if len(list.Contents) != want {
			t.Fatalf("%d files, want %d", len(list.Contents), want)
		}
	}

	b.Press("Rewind")
	b.Fill("Restore the files as they were at", empty.Format("2006-01-02T15:04:05"))
	b.Press("Preview")
	b.Shows("510 files deleted")
	b.CheckLayout("rewind")
	wantFiles(510)
	b.Press("Rewind")
	b.Press("Done")
	wantFiles(0)
	b.Shows("1,020 versions")
	b.Visit("Buckets")
	b.Shows("510 B in old versions")
	b.Press(harness.Bucket)
	b.Press("Deleted files")
	b.Press("Restore all")
	b.Shows("Restore 510 deleted files?")
	b.Press("Restore")
	b.Shows("510 of 510 restored")
	wantFiles(510)

	b.Visit("Buckets")
	b.Press("Settings of " + harness.Bucket)
	b.Shows("complete, 510 files")
	b.Press("Undo")
	b.Shows("Undo the rewind")
	b.Press("Undo")
	b.Press("Done")
	b.Shows("complete, 0 files")
}
