package backups

import (
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/record"
)

// The sweep that follows a deletion removes old manifests, so a restore must make them young again.
func TestRestoredManifestsAreDatedNow(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	s := &Service{Rows: metatest.NewRows(), Now: func() time.Time { return now }}
	row := &adminapi.Row{
		RowName: adminapi.RowName{Table: uint8(metaapi.Manifests), Key: []byte("manifest")},
		Head:    record.ManifestHead{Key: "key", Written: now.AddDate(-1, 0, 0)}.Append(nil), Body: []byte("page"),
	}

	for _, want := range []adminapi.Outcome{adminapi.RowWritten, adminapi.RowThere} {
		now = now.Add(time.Hour)
		got := require.Value(s.restoreManifest(t.Context(), row))(t)
		stored := require.Value(s.Rows.Get(t.Context(), RowKey(row.RowName)))(t).Value
		written := require.Value(record.DecodeManifestHead(stored.Head))(t).Written
		if got != want || !written.Equal(now) || string(stored.Body) != "page" {
			t.Errorf("got %v and the page %q of %v, want %v and the saved page of %v", got, stored.Body, written, want, now)
		}
	}
}
