package leftovers

import (
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/internal/pointintime"
	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/record"
)

func TestErasuresLastAsLongAsTheHistory(t *testing.T) {
	erased := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	endless := &catalog.Bucket{Settings: setting.Settings{Versioning: setting.Enabled}}
	month := &catalog.Bucket{Settings: setting.Settings{Versioning: setting.Enabled, Lifecycle: setting.Lifecycle{}.WithHistory(30)}}

	for name, c := range map[string]struct {
		bucket  *catalog.Bucket
		now     time.Time
		removed bool
	}{
		"within the window":    {month, erased.AddDate(0, 0, 31), false},
		"beyond the window":    {month, erased.AddDate(0, 0, 33), true},
		"endless history":      {endless, erased.AddDate(10, 0, 0), false},
		"bucket not yet known": {nil, erased.Add(time.Hour), false},
		"deleted bucket":       {nil, erased.AddDate(0, 0, 3), true},
		"unconfirmed time":     {month, time.Time{}, false},
	} {
		rows := metatest.NewRows()
		e := pointintime.Erasure{Gap: record.Gap{Oldest: 1, Newest: 1, Deleted: uint64(erased.UnixMicro())}}
		require.NoError(t, pointintime.Records{Rows: rows}.AddErasure(t.Context(), "k", e))
		stored := require.Value(rows.Scan(t.Context(), metaapi.Range{Table: metaapi.Logs, Limit: 1}))(t).Entries[0]

		tidier := Tidier{Rows: rows, Now: func() time.Time { return c.now }, Bucket: func(object.BucketID) *catalog.Bucket { return c.bucket }}
		for sub, want := range map[string]bool{stored.Sub: c.removed, "another log": false} {
			row := table.LiveRow{Key: metaapi.RowKey{Table: metaapi.Logs, Key: "k", Sub: sub}, Head: stored.Head}
			if got, err := tidier.judge(t.Context(), row); err != nil || got != want {
				t.Errorf("%s, row %q: got removed = %v, %v; want %v", name, sub, got, err, want)
			}
		}
	}
}
