package pointintime

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/record"
)

func TestMergedErasuresStayBoundedAndWithinTheirFolder(t *testing.T) {
	r := Records{Rows: metatest.NewRows(), Bucket: object.NewBucketID()}
	require.NoError(t, r.AddMergedErasure(t.Context(), "docs/old", record.Gap{Oldest: 1, Newest: 1, Deleted: 2}))
	const purged = 1500
	for i := range purged {
		require.NoError(t, r.AddMergedErasure(t.Context(), "tmp/"+strconv.Itoa(i), record.Gap{Oldest: 1, Newest: 1, Deleted: 9}))
	}
	under := func(prefix string) []MergedErasure {
		found, err := r.MergedErasures(t.Context(), prefix, time.UnixMicro(5))
		require.NoError(t, err)
		return found
	}

	all := under("")
	if len(all) > erasureShards*erasuresPerShard || len(under("docs/")) > 0 {
		t.Errorf("got %d erasures, and %v under docs/; want a bounded number, all under tmp/", len(all), under("docs/"))
	}
	for i := range purged {
		key := "tmp/" + strconv.Itoa(i)
		if !slices.ContainsFunc(all, func(e MergedErasure) bool { return e.Matches(key) }) {
			t.Fatalf("want an erasure that covers %s", key)
		}
	}

	require.NoError(t, r.Delete(t.Context()))
	if left := under(""); len(left) > 0 {
		t.Errorf("got %d erasures after Delete, want none", len(left))
	}
}

func TestMergedErasuresCastNoDoubtOnTheTimeBetweenThem(t *testing.T) {
	for name, c := range map[string]struct {
		folder          string
		lifetime, later uint64
	}{
		"two purges of one folder": {"tmp/", 5000, 1000},
		"short-lived objects":      {"", 1, 60},
	} {
		r := Records{Rows: metatest.NewRows(), Bucket: object.NewBucketID()}
		erase := func(from, count uint64) {
			for i := range count {
				written := from + 2*i
				key := fmt.Sprintf("%s%.4x", c.folder, sha256.Sum256(fmt.Append(nil, written)))
				require.NoError(t, r.AddMergedErasure(t.Context(), key, record.Gap{Oldest: written, Newest: written, Deleted: written + c.lifetime}))
			}
		}
		erase(1, 1000)
		erase(20_000, c.later)

		found, err := r.MergedErasures(t.Context(), "", time.UnixMicro(10_000))
		require.NoError(t, err)
		if len(found) > 0 {
			t.Errorf("%s: got %d erasures for a time without objects, want none", name, len(found))
		}
	}
}

func TestJobFinishesOnlyAfterAllPages(t *testing.T) {
	r := Records{Rows: metatest.NewRows(), Bucket: object.NewBucketID()}
	for _, step := range []struct {
		after, next string
		finished    bool
	}{{"", "a", false}, {"b", "", false}, {"a", "b", false}, {"b", "", true}, {"", "a", false}} {
		q := Request{Job: 1, After: step.after}
		require.NoError(t, r.BeginPage(t.Context(), q, time.Now()))
		require.NoError(t, r.EndPage(t.Context(), q, time.Now(), Page{Next: step.next}, true))

		job, err := r.Job(t.Context(), "00000001")
		require.NoError(t, err)
		if job.Finished != step.finished {
			t.Errorf("page from %q to %q: finished is %v, want %v", step.after, step.next, job.Finished, step.finished)
		}
	}
}
