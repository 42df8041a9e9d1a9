package recovery

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/meta/internal/journal"
	"hangar.example/hangar.git/services/meta/internal/snapshot"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv"
)

func TestFormerRowsHaveTheCommitsBeforeACorruptRecord(t *testing.T) {
	dir := t.TempDir()
	commit := func(keys ...string) {
		base := require.Value(badgerkv.Open(filepath.Join(dir, snapshot.RowsDir), badgerkv.Options{ReserveBytes: 1, NoSync: true}))(t)
		store := require.Value(journal.Open(filepath.Join(dir, snapshot.BodiesDir), base, journal.Options{Segments: segment.Options{ReserveBytes: 1}}))(t)
		for _, key := range keys {
			var b kv.Batch
			b.Set([]byte(key), []byte("value"))
			require.NoError(t, store.Commit(&b))
		}
		require.NoError(t, errors.Join(store.Close(), base.Close()))
	}

	// A power loss takes the commits from the rows.
	commit()
	rows, before := filepath.Join(dir, snapshot.RowsDir), t.TempDir()
	require.NoError(t, os.CopyFS(before, os.DirFS(rows)))
	commit("r intact", "r corrupt", "r last")
	require.NoError(t, os.RemoveAll(rows))
	require.NoError(t, os.Rename(before, rows))

	path := require.Value(glob.In(dir, snapshot.BodiesDir, "*.seg"))(t)[0]
	data := require.Value(os.ReadFile(path))(t)
	data[bytes.Index(data, []byte("r corrupt"))] ^= 0xff
	require.NoError(t, os.WriteFile(path, data, 0o600))

	former, ok := require.Value(OpenFormerRows(dir))(t).(*formerRows)
	if !ok || !former.damaged {
		t.Fatal("the rows are not marked as damaged")
	}
	require.NoError(t, former.base.View(func(r kv.Reader) error {
		if _, found, err := r.Get([]byte("r intact")); !found {
			return errors.Join(errors.New("the intact commit is missing"), err)
		}
		return nil
	}))
	require.NoError(t, former.Close())
}
