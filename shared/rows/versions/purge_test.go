package versions_test

import (
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
)

func TestPurgeDeletesAContentRowOnlyOnceItIsALeftover(t *testing.T) {
	w := newWorld(t)
	w.putVersions(2)
	body := record.ObjectBody{Kind: record.Paged, Manifest: record.Manifest{Size: 5000, BlockBytes: 1 << 20, PageBlocks: 16}}
	head := record.ObjectHead{Version: object.NewVersionID(), Size: 5000, Modified: w.now.UTC()}
	require.NoError(t, w.s.ContentRow(t.Context(), w.at, &head, body.Append(nil, record.NoChecksum)))

	owner := blockapi.Owner{Bucket: w.at.Bucket, Key: w.at.Key, Version: head.Version}
	rowExists := func() bool {
		return require.Value(w.rows.Get(t.Context(), record.ContentOf(w.at.Bucket, w.at.Key, head.Version)))(t).Value != nil
	}

	if _, err := w.s.Purger().Purge(t.Context(), owner); !fault.Is(err, fault.Conflict) || !rowExists() {
		t.Errorf("while its version may be committed: got %v, want a conflict, and the row kept", err)
	}

	w.now = w.now.Add(15 * time.Minute)
	if result := require.Value(w.s.Purger().Purge(t.Context(), owner))(t); result != blockapi.PurgedNothing || rowExists() {
		t.Errorf("later: got the result %d, want no version counted, and the row deleted", result)
	}
}
