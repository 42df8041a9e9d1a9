package lifetime

import (
	"bytes"
	"slices"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
)

// After a clock was ahead, tags count operations, so the busier side of a loss seems to have the later
// writes. The test follows "Merging after a clock was ahead" in docs/reference/recovery.md.
func TestMergeAfterAClockWasAhead(t *testing.T) {
	harness.Long(t)
	w := newWorld(t, 0)
	w.install(threeDisks, false)
	w.createBuckets()
	w.bootTenYearsAhead()

	recreated, overwritten := name{plainBucket, "recreated"}, name{plainBucket, "overwritten"}
	upload := func(n name) content {
		c := drawContent(w.rng, 100, 1000)
		require.NoError(t, w.write(n, c))
		return c
	}
	insert := func(value string) {
		require.NoError(t, w.queue.client.InsertItem(t.Context(), "partition", "item", "", []byte(value)))
	}
	upload(recreated)
	upload(overwritten)
	insert("first")

	survivor := w.failDisk(0).disk
	for range 500 {
		upload(name{plainBucket, "busy"})
	}
	missed := upload(overwritten)
	w.deleteObject(recreated)
	insert("missed")

	w.stop(w.servers[0])
	for _, d := range w.disks {
		w.unmount(d)
	}
	w.mount(survivor)
	w.start(w.servers[0])
	w.runIncompleteRecovery()
	latest := upload(recreated)
	insert("latest")

	checkLatest := func() {
		t.Helper()
		if _, err := w.read(w.s3, recreated, nil, latest); err != nil {
			t.Errorf("reading an upload from after the failure: %v", err)
		}
		item := require.Value(w.queue.client.ReadItem(t.Context(), "partition", "item"))(t)
		if !slices.ContainsFunc(item.Values, func(v []byte) bool { return bytes.Equal(v, []byte("latest")) }) {
			t.Errorf("got the item's values %q, want the one from after the failure among them", item.Values)
		}
	}
	for _, d := range w.disks {
		w.mount(d)
	}
	w.runIncompleteRecovery()
	checkLatest()

	require.Value(w.s3.PutBucketVersioning(t.Context(), &s3.PutBucketVersioningInput{
		Bucket: &overwritten.bucket, VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled},
	}))(t)

	// The revival raises the question whether the version that it had overwritten is to be deleted. The
	// operator has not seen that conflict, so --accept-loss must not drop it.
	args, _ := w.planRevival([]string{"recover"})
	w.hangarFails("exit status 6", args...)
	require.Value(w.read(w.s3, overwritten, nil, missed))(t)

	list := w.reviveAll("recover")
	conflicts := conflictLine.FindAllStringSubmatch(list, -1)
	if len(conflicts) != 1 || conflicts[0][2] != overwritten.key || conflicts[0][3] != adminv2.ConflictDeletedThere {
		t.Errorf("want a conflict only for the overwritten version, got:\n%s", list)
	}
	require.Value(w.read(w.s3, overwritten, nil, missed))(t)
	checkLatest()
}
