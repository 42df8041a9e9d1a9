package pointintime

import (
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/record"
)

func TestMergedErasuresOfRelease12AreRead(t *testing.T) {
	r := Records{Rows: metatest.NewRows(), Bucket: object.NewBucketID()}
	stored := []MergedErasure{
		{Key: "docs/old", Gap: record.Gap{Oldest: 1, Newest: 1, Deleted: 2}},
		{Key: "tmp/", IsPrefix: true, Gap: record.Gap{Oldest: 1, Newest: 1, Deleted: 9}},
	}
	require.NoError(t, updateList(t.Context(), r.Rows, r.erasureRow(63), func([]MergedErasure) []MergedErasure { return stored }))
	under := func(prefix string) []MergedErasure {
		return require.Value(r.MergedErasures(t.Context(), prefix, time.UnixMicro(5)))(t)
	}

	for prefix, want := range map[string][]MergedErasure{"": stored[1:], "tmp/7": stored[1:], "docs/": nil} {
		if got := under(prefix); !slices.Equal(got, want) {
			t.Errorf("under %q: got %v, want %v", prefix, got, want)
		}
	}

	require.NoError(t, r.Delete(t.Context()))
	if left := under(""); len(left) > 0 {
		t.Errorf("got %d erasures after Delete, want none", len(left))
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
