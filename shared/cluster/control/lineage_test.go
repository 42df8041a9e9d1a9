package control

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// TestRestoreKeepsMissedChanges restores an outdated export, and lets a directory with a newer one return.
func TestRestoreKeepsMissedChanges(t *testing.T) {
	t.Parallel()
	export := func(b *broker, s *Store, m *Mirror) *Copy {
		b.sync(s, m)
		file := filepath.Join(t.TempDir(), "control.export")
		require.NoError(t, m.Export(file))
		return require.Value(ReadCopy(file))(t)
	}
	rollBack := func(s *Store, c *Copy) {
		require.Value(s.RollBack(ctx(t), bytes.NewReader(require.Value(os.ReadFile(c.File))(t)), true))(t)
	}

	lost := startBroker(t)
	store, mirror := lost.store(), lost.mirror(MirrorOptions{})
	_, _, err := store.CreateCluster(ctx(t), catalog.Cluster{ID: "c", Region: "r", ReplicationFactor: 1, PartitionBits: 8})
	require.NoError(t, err)
	key, _, err := store.CreateKey(ctx(t), catalog.Key{})
	require.NoError(t, err)
	stale := export(lost, store, mirror)
	require.Value(store.DeleteKey(ctx(t), lost.sync(store, mirror), key.ID))(t)
	returned := export(lost, store, mirror)

	survivor := startBroker(t)
	restoredStore := survivor.store()
	rollBack(restoredStore, stale)
	restored := export(survivor, restoredStore, survivor.mirror(MirrorOptions{}))
	require.NoError(t, require.That(restored.Lineage().Includes(stale.Lineage()), "the restored copy counts as missed"))
	require.NoError(t, require.That(!restored.Lineage().Includes(returned.Lineage()), "the missed deletion counts as included"))
	require.NoError(t, require.That(stale.Lineage().IsBaseOf(restored.Lineage(), returned.Lineage()), "the restored copy is not the base"))

	for c, want := range map[*Copy]int{stale: 0, returned: 1} {
		require.NoError(t, PrepareToReplace(c.File, restored.File))
		if kept := require.Value(ForkCopies(filepath.Dir(c.File)))(t); len(kept) != want {
			t.Errorf("fork copies of revision %d: got %v, want %d", c.Revision, kept, want)
		}
	}

	// A rollback of the working state is on purpose.
	rollBack(store, stale)
	if !export(lost, store, lost.mirror(MirrorOptions{})).Lineage().Includes(returned.Lineage()) {
		t.Error("a merge would repeat the change that was rolled back")
	}
}
