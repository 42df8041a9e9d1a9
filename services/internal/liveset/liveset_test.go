package liveset

import (
	"context"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/internal/synthetic"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/record"
)

func TestMultipartVersionsAreLeftOutOnceAMonth(t *testing.T) {
	rows := metatest.NewRows()
	bucket := object.NewBucketID()
	now := time.Now()
	for i := range 3 {
		o := synthetic.New(bucket, i)
		row := o.Row(now)
		row.Manifests = i == 2
		if i == 1 {
			require.Value(rows.Put(t.Context(), record.ContentOf(bucket, o.Owner.Key, row.Version), record.NewContent(now, &row.ObjectHead, row.Content)))(t)
		} else {
			require.Value(rows.Put(t.Context(), record.ObjectKey(bucket, o.Owner.Key), row.Value()))(t)
		}
	}

	var absent [4]int
	for day := range recheckDays {
		s := New(rows, map[object.BucketID]int64{bucket: 1000}, now.UTC().AddDate(0, 0, day))
		for !s.Filled() {
			require.NoError(t, s.Fill(t.Context()))
		}
		for i := range absent {
			if !s.Has(synthetic.New(bucket, i).Owner) {
				absent[i]++
			}
		}
	}

	if want := [4]int{0, 0, 1, recheckDays}; absent != want {
		t.Errorf("lookups of a current, noncurrent, multipart and deleted version: got %v, want %v", absent, want)
	}
}

func TestUnreadableBucketIsLeftToLookups(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	s := New(metatest.NewRows(), map[object.BucketID]int64{object.NewBucketID(): 1000}, time.Now())
	for range maxFailures {
		if s.Filled() || s.Fill(ctx) == nil {
			t.Fatal("want an error from each attempt")
		}
	}
	if !s.Filled() {
		t.Errorf("want the listing to end after %d errors", maxFailures)
	}
}
