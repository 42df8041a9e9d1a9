package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestFetchOrdersByArrival writes an object with an old modification time after the backup, as an import
// does. A fetch must bring it back from each kind of target, but not a version that was deleted earlier.
func TestFetchOrdersByArrival(t *testing.T) {
	t.Parallel()
	old, target, location := harness.Start(t), harness.Start(t), t.TempDir()
	var sources []*side
	for mode, kind := range map[string]int{"replicas": withVersions, "history": withVersions, "latest": withoutVersions} {
		from, to := sideOn(t, old, mode, kind), sideOn(t, target, mode, kind)
		w := newWire(t, to.endpoint())
		w.plain.Store(mode != "replicas")
		from.replicateOver(w, to)
		sources = append(sources, from)
		if mode == "replicas" {
			version := from.put("deleted", "on purpose")
			from.agree(to, true, "before the backup")
			from.remove("deleted", version)
		}
	}
	hangarOn(t, old, 0, "backup", location, "--new")
	lastYear := smithyhttp.SetHeaderValue("X-Minio-Source-Mtime", time.Now().AddDate(-1, 0, 0).UTC().Format(time.RFC3339))
	for _, from := range sources {
		_, err := from.PutObject(from.ctx, &s3.PutObjectInput{Bucket: &from.bucket, Key: aws.String("imported"), Body: strings.NewReader("late")}, s3.WithAPIOptions(lastYear))
		require.NoError(t, err)
		from.says("Compared 1 version", "compare")
	}
	old.Stop()

	s := harness.Start(t)
	hangarOn(t, s, 0, "restore", location)
	hangarOn(t, s, 0, "promote")
	for _, from := range sources {
		from = from.on(s)
		from.awaitState("ahead")
		from.says("Fetched 1 change", "fetch")
		from.awaitState("current")
		if from.keys() != "imported" {
			t.Errorf("in mode %s, the bucket has %q after the fetch", from.bucket, from.keys())
		}
	}
}

// While the source is down, a client uploads the content of an earlier version to the target.
// That write is newer than the backup, although a noncurrent version in the backup equals it.
func TestRestoreKeepsARollbackAtTheTarget(t *testing.T) {
	t.Parallel()
	for mode, kind := range map[string]int{"history": withVersions, "latest": withoutVersions} {
		t.Run(mode, func(t *testing.T) {
			old, target, location := harness.Start(t), harness.Start(t), t.TempDir()
			from, to := sideOn(t, old, mode, withVersions), sideOn(t, target, mode, kind)
			w := newWire(t, to.endpoint())
			w.plain.Store(true)
			from.replicateOver(w, to)
			from.put("config", "good")
			from.put("config", "broken")
			from.awaitState("current")
			hangarOn(t, old, 0, "backup", location, "--new")
			old.Stop()
			to.put("config", "good")
			want := to.describe(new("config"), nil)

			s := harness.Start(t)
			hangarOn(t, s, 0, "restore", location)
			hangarOn(t, s, 0, "promote")
			from = from.on(s)
			from.awaitState("ahead")
			from.says("Fetched 1 change", "fetch")
			from.awaitState("current")
			for name, bucket := range map[string]*side{"source": from, "target": to} {
				if got := bucket.describe(new("config"), nil); got != want {
					t.Errorf("the %s has %q, want %q", name, got, want)
				}
			}
		})
	}
}

// Null versions have no id, and a listing has only whole seconds. A fetch must still tell two
// null versions of one second and size apart, and make the later one current.
func TestFetchOfANullVersionFromTheSameSecond(t *testing.T) {
	t.Parallel()
	old, target, location := harness.Start(t), harness.Start(t), t.TempDir()
	from, to := sideOn(t, old, "photos", withVersions), sideOn(t, target, "photos", withVersions)
	from.replicate(to)
	require.Value(from.PutBucketVersioning(from.ctx, &s3.PutBucketVersioningInput{
		Bucket: &from.bucket, VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusSuspended},
	}))(t)

	second := time.Now().Add(-time.Minute).Truncate(time.Second).UTC()
	write := func(content string, within time.Duration) {
		mtime := smithyhttp.SetHeaderValue("X-Minio-Source-Mtime", second.Add(within).Format(time.RFC3339Nano))
		require.Value(from.PutObject(from.ctx, &s3.PutObjectInput{Bucket: &from.bucket, Key: new("config"), Body: strings.NewReader(content)}, s3.WithAPIOptions(mtime)))(t)
		from.awaitState("current")
	}
	write("old", 200*time.Millisecond)
	hangarOn(t, old, 0, "backup", location, "--new")
	write("new", 700*time.Millisecond)
	want := from.describe(new("config"), nil)
	old.Stop()

	s := harness.Start(t)
	hangarOn(t, s, 0, "restore", location)
	hangarOn(t, s, 0, "promote")
	from = from.on(s)
	from.awaitState("ahead")
	from.keepVersions()
	from.says("Fetched 1 change", "fetch")
	from.awaitState("current")
	if got := from.describe(new("config"), nil); got != want {
		t.Errorf("the current version is %q, want %q", got, want)
	}
	from.agree(to, true, "after the fetch")
}

// asReplica makes a request replicate a change with the given time, as MinIO does.
func asReplica(modified time.Time, headers ...string) func(*s3.Options) {
	options := []func(*middleware.Stack) error{
		smithyhttp.SetHeaderValue("X-Minio-Source-Replication-Request", "true"),
		smithyhttp.SetHeaderValue("X-Minio-Source-Mtime", modified.UTC().Format(time.RFC3339Nano)),
		func(stack *middleware.Stack) error {
			return stack.Build.Add(middleware.BuildMiddlewareFunc("versionId", func(ctx context.Context, in middleware.BuildInput, next middleware.BuildHandler) (middleware.BuildOutput, middleware.Metadata, error) {
				in.Request.(*smithyhttp.Request).URL.RawQuery += fmt.Sprintf("&versionId=00000000-0000-4000-8000-%012x", modified.UnixMilli())
				return next.HandleBuild(ctx, in)
			}), middleware.After)
		},
	}
	for _, name := range headers {
		options = append(options, smithyhttp.SetHeaderValue(name, "true"))
	}
	return s3.WithAPIOptions(options...)
}

// Versions with MinIO's ids are ordered by their exact times, and a rewind goes by those times even
// if the history is protected.
func TestFetchKeepsTheTimesOfVersions(t *testing.T) {
	t.Parallel()
	old, target, location := harness.Start(t), harness.Start(t), t.TempDir()
	from, to := sideOn(t, old, "photos", withVersions), sideOn(t, target, "photos", withVersions)
	hangarOn(t, old, 0, "bucket", "set", from.bucket, "--protected-history", "30d")
	from.replicate(to)
	from.awaitState("current")
	hangarOn(t, old, 0, "backup", location, "--new")
	from.put("config", "good")
	from.awaitState("current")
	want, good := from.describe(new("config"), nil), time.Now()
	time.Sleep(time.Millisecond) // the resolution of a version's time
	from.put("config", "broken")
	from.awaitState("current")
	old.Stop()

	second := time.Now().Add(time.Second).Truncate(time.Second)
	in := &s3.PutObjectInput{Bucket: &to.bucket, Key: new("deleted"), Body: strings.NewReader("content")}
	require.Value(to.PutObject(to.ctx, in, asReplica(second.Add(200*time.Millisecond))))(t)
	marker := asReplica(second.Add(700*time.Millisecond), "X-Minio-Source-Deletemarker")
	require.Value(to.DeleteObject(to.ctx, &s3.DeleteObjectInput{Bucket: &to.bucket, Key: in.Key}, marker))(t)

	s := harness.Start(t)
	hangarOn(t, s, 0, "restore", location)
	hangarOn(t, s, 0, "promote")
	from = from.on(s)
	from.awaitState("ahead")
	from.says("Fetched 4 changes", "fetch")
	if got := from.keys(); got != "config" {
		t.Errorf("the bucket has %q after the fetch, want config", got)
	}

	hangarOn(t, s, 0, "bucket", "rewind", from.bucket, "--yes", "--prefix", "config", "--to", good.Format(time.RFC3339Nano))
	if got := from.describe(new("config"), nil); got != want {
		t.Errorf("the rewind leaves %q, want %q", got, want)
	}
}
