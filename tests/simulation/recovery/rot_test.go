package recovery

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

// exposeHiddenRot keeps the corruption of a stopped metadata node within the product's promise. If it has hit
// the checksum field of a block, Badger skips rows without an error: see docs/known-gaps.md. The tables then
// get a new date, so that the node verifies them at its start. All other corruption is left for reads to find.
func exposeHiddenRot(t *testing.T, n *simcluster.Node) {
	rows := filepath.Join(n.Dir, "rows")
	if readsNoticeRot(t, rows) {
		return
	}

	t.Logf("reads do not notice the bit rot on %s, so its start will", n)
	for _, table := range require.Value(glob.In(rows, "*.sst"))(t) {
		redate(t, table, table, time.Second)
	}
}

// readsNoticeRot reads all keys of a copy of the rows.
func readsNoticeRot(t *testing.T, rows string) bool {
	copied := t.TempDir()
	require.NoError(t, os.CopyFS(copied, os.DirFS(rows)))
	for _, table := range require.Value(glob.In(rows, "*.sst"))(t) {
		redate(t, filepath.Join(copied, filepath.Base(table)), table, 0)
	}

	store := require.Value(badgerkv.Open(copied, badgerkv.Options{MemTableBytes: 4 << 20, ReserveBytes: 1, NoSync: true}))(t)
	err := store.View(func(r kv.Reader) error {
		it := r.Iterate(nil)
		defer it.Close()
		for it.Next() {
			if _, err := it.Value(); err != nil {
				return err
			}
		}
		return it.Err()
	})
	require.NoError(t, store.Close())
	return err != nil
}

// redate gives a file the modification time of another, plus an offset.
func redate(t *testing.T, path, like string, offset time.Duration) {
	modified := require.Value(os.Stat(like))(t).ModTime().Add(offset)
	require.NoError(t, os.Chtimes(path, modified, modified))
}
