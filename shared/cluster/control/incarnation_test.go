package control

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/feature"
)

func TestOnlyARollBackStartsAnIncarnation(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	s := b.store()
	m := b.mirror(MirrorOptions{})
	_, _, err := s.CreateCluster(ctx(t), catalog.Cluster{ID: "c", Region: "hangar", ReplicationFactor: 1, PartitionBits: 8})
	require.NoError(t, err)
	level := b.sync(s, m).Cluster.Level

	file := filepath.Join(t.TempDir(), "export")
	require.NoError(t, m.Export(file))
	export := require.Value(os.ReadFile(file))(t)

	require.Value(s.Restore(ctx(t), bytes.NewReader(export), true))(t)
	if got := b.sync(s, m).Cluster.Incarnation; got != 0 {
		t.Errorf("after moving the state: got incarnation %d, want 0", got)
	}

	require.Value(s.RollBack(ctx(t), bytes.NewReader(export), true))(t)
	first := b.sync(s, m).Cluster
	require.Value(s.Supersede(ctx(t), bytes.NewReader(export)))(t)
	second := b.sync(s, m).Cluster
	if first.Incarnation == 0 || second.Incarnation <= first.Incarnation || second.Level != level {
		t.Errorf("got %+v, then %+v; want rising incarnations at level %d", first, second, level)
	}
}

func TestRollBackAtTheOldestLevelStartsAnIncarnation(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	s := b.store()
	m := b.mirror(MirrorOptions{})
	held := catalog.Cluster{ID: "c", Region: "hangar", ReplicationFactor: 1, PartitionBits: 8, Level: feature.Oldest}
	require.Value(create(ctx(t), s, keyCluster, &held))(t)
	if got := b.sync(s, m).Cluster.Level; got != feature.Oldest {
		t.Fatalf("level of the export: got %d, want %d", got, feature.Oldest)
	}

	file := filepath.Join(t.TempDir(), "export")
	require.NoError(t, m.Export(file))

	require.Value(s.RollBack(ctx(t), bytes.NewReader(require.Value(os.ReadFile(file))(t)), true))(t)
	if b.sync(s, m).Cluster.Incarnation == 0 {
		t.Error("got incarnation 0, with which revoked credentials would work again")
	}
}
