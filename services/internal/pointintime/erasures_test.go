package pointintime

import (
	"maps"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/record"
)

func TestErasurePagesKeepTheRowsOfAKeyTogether(t *testing.T) {
	r := Records{Rows: metatest.NewRows(), Bucket: object.NewBucketID()}
	want := map[string]int{"a": 1, "lock": 2*metaapi.MaxScanLimit + 1, strings.Repeat("z", object.MaxKeyBytes): 2}
	for key, count := range want {
		for i := range uint64(count) {
			require.NoError(t, r.AddErasure(t.Context(), key, Erasure{Gap: record.Gap{Oldest: 1, Newest: 1, Deleted: 10 + i}}))
		}
	}

	got := map[string]int{}
	first := require.Value(r.Erasures(t.Context(), "", "", time.UnixMicro(5)))(t)
	second := require.Value(r.Erasures(t.Context(), "", first.Last, time.UnixMicro(5)))(t)
	for _, page := range []ErasurePage{first, second} {
		for key, all := range page.ByKey {
			got[key] += len(all)
		}
	}
	if !maps.Equal(got, want) || first.Last != "lock" || second.Last != "" {
		t.Errorf("got %v in pages up to %q and %q, want %v", got, first.Last, second.Last, want)
	}
}

func TestErasureFormat(t *testing.T) {
	r := Records{Rows: metatest.NewRows(), Bucket: object.NewBucketID()}
	require.NoError(t, r.AddErasure(t.Context(), "k", Erasure{Gap: record.Gap{Oldest: 1, Newest: 2, Deleted: 3}, Marker: true}))

	const want = `{"gap":{"Oldest":1,"Newest":2,"Deleted":3},"marker":true}`
	key := metaapi.RowKey{Table: metaapi.Logs, Bucket: r.Bucket, Key: "k", Sub: "erased 3 2 true"}
	row := require.Value(r.Rows.Get(t.Context(), key))(t)
	if row.Value == nil || string(row.Value.Head) != want || !IsRecord(key) {
		t.Errorf("got the row %v, want a history record with the head %s", row.Value, want)
	}
}

func TestFormatOfMergedGaps(t *testing.T) {
	r := Records{Rows: metatest.NewRows(), Bucket: object.NewBucketID()}
	a, b := record.Gap{Oldest: 1, Newest: 1, Deleted: 3}, record.Gap{Oldest: 2, Newest: 2, Deleted: 4}
	require.NoError(t, r.AddErasure(t.Context(), "k", Erasure{Gap: a.Union(b), Parts: []record.Gap{a, b}}))

	const want = `{"gap":{"Oldest":1,"Newest":2,"Deleted":4},"parts":[{"Oldest":1,"Newest":1,"Deleted":3},{"Oldest":2,"Newest":2,"Deleted":4}]}`
	key := metaapi.RowKey{Table: metaapi.Logs, Bucket: r.Bucket, Key: "k", Sub: "erased 4 2 false 1"}
	row := require.Value(r.Rows.Get(t.Context(), key))(t)
	if row.Value == nil || string(row.Value.Head) != want {
		t.Errorf("got the row %v, want the head %s", row.Value, want)
	}
}
