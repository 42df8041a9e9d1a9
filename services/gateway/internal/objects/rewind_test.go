package objects

import (
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/internal/pointintime"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/rows/record"
)

func TestUndoTakesBackOnlyItsRewind(t *testing.T) {
	w := newTimeline(t, versioned(t, new(Enabled)))
	empty := w.moment()
	keys := []string{"reverted", "edited later", "deleted"}
	for _, key := range keys {
		w.store(t, key, "first")
	}
	good := w.moment()
	for _, key := range append(keys, "created") {
		w.store(t, key, "second")
	}
	w.remove(t, "deleted", WriteConditions{})
	want := w.objects(w.bucket)

	w.run(pointintime.Request{At: good, Job: 1}, outcomeCounts{pointintime.Reverted: 2, pointintime.Undeleted: 1, pointintime.Deleted: 1})
	for _, key := range []string{"edited later", "created later"} {
		w.store(t, key, "new work")
		want[key] = w.objects(w.bucket)[key]
	}

	w.run(pointintime.Request{At: empty, Job: 2}, outcomeCounts{pointintime.Deleted: 4})
	w.run(pointintime.Request{At: good, Job: 3, Undoes: 2}, outcomeCounts{pointintime.Undeleted: 4})
	undo := pointintime.Request{At: good, Job: 4, Undoes: 1}
	w.run(undo, outcomeCounts{pointintime.Reverted: 1, pointintime.Undeleted: 1, pointintime.Deleted: 1, pointintime.Newer: 1})
	w.run(undo, outcomeCounts{pointintime.Unchanged: 2, pointintime.Newer: 1})
	w.wantObjects(w.bucket, want)
}

func TestRewindReportsErasedAndUndeletedObjects(t *testing.T) {
	w := newTimeline(t, versioned(t, new(Enabled)))
	before := w.moment()
	for _, key := range []string{"erased", "rewritten", "deleted first"} {
		w.store(t, key, "old")
	}
	w.remove(t, "deleted first", WriteConditions{})

	good := w.moment()
	w.purge(false)
	w.purge(true)
	after := w.moment()
	w.store(t, "rewritten", "new")
	w.run(pointintime.Request{At: good}, outcomeCounts{pointintime.Erased: 1, pointintime.Unknown: 1})
	for _, at := range []time.Time{before, after} {
		w.run(pointintime.Request{At: at, DryRun: true}, outcomeCounts{pointintime.Deleted: 1})
	}

	marker, err := w.Delete(t.Context(), w.at("rewritten"), WriteConditions{})
	require.NoError(t, err)
	deleted := w.moment()
	w.deleteByID(t, "rewritten", marker.VersionID)
	w.run(pointintime.Request{At: deleted}, outcomeCounts{pointintime.Deleted: 1})
}

func TestRewindReportsLaterTags(t *testing.T) {
	w := newTimeline(t, versioned(t, new(Enabled)))
	tag := func(key string) {
		require.Value(w.Alter(t.Context(), w.at(key), Alteration{Tags: &[]Tag{{Key: "k"}}}))(t)
	}
	for _, key := range []string{"before", "after", "overwritten"} {
		w.store(t, key, "first")
	}
	tag("before")

	good := w.moment()
	tag("after")
	tag("overwritten")
	w.store(t, "overwritten", "second")

	for _, dryRun := range []bool{true, false} {
		w.run(pointintime.Request{At: good, DryRun: dryRun}, outcomeCounts{pointintime.Unchanged: 1, pointintime.Retagged: 1, pointintime.ContentOnly: 1})
	}
	w.wants(t, "overwritten", []byte("first"))
	w.run(pointintime.Request{At: good}, outcomeCounts{pointintime.Unchanged: 1, pointintime.Retagged: 2})
	w.run(pointintime.Request{At: w.moment()}, outcomeCounts{pointintime.Unchanged: 3})
}

func TestRewindNeverMakesLostVersionCurrent(t *testing.T) {
	w := newTimeline(t, versioned(t, new(Enabled)))
	w.store(t, "k", large)
	block, err := w.blocks.Put(t.Context(), blockapi.Owner{}, w.blocks.Contents()[0]) // only for its hash
	require.NoError(t, err)
	good := w.moment()
	w.store(t, "k", "readable")

	w.blocks.Lose(block)
	for _, r := range []pointintime.Request{{At: good, DryRun: true}, {At: good, Quick: true}, {At: good}} {
		w.run(r, outcomeCounts{pointintime.Lost: 1})
	}
	w.wants(t, "k", []byte("readable"))
}

func TestRewindCountsImportsFromTheirArrival(t *testing.T) {
	w := newTimeline(t, versioned(t, new(Enabled)))
	original := w.moment()
	good := w.moment()

	imported := &Replica{ID: record.VersionName{Serial: uint64(original.UnixMicro())}, Modified: original, Imported: true, ByArrival: true}
	_, err := w.Put(t.Context(), PutInput{Location: w.at("k"), Body: bodyOf([]byte("theirs")), Replica: imported})
	require.NoError(t, err)
	w.run(pointintime.Request{At: good, DryRun: true}, outcomeCounts{pointintime.Deleted: 1})

	w.start = good.Add(time.Second) // the bucket was created for the import
	w.run(pointintime.Request{At: good}, outcomeCounts{pointintime.Unchanged: 1})
}
