package control

import (
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
)

func TestFeatureLevelRises(t *testing.T) {
	b := startBroker(t)
	s, kept := b.store(), filepath.Join(t.TempDir(), "copy")
	m := b.mirror(MirrorOptions{})
	if _, _, err := s.CreateCluster(ctx(t), catalog.Cluster{ID: "one", Region: "r", ReplicationFactor: 1, PartitionBits: 1}); err != nil {
		t.Fatal(err)
	}
	if l := b.sync(s, m).Cluster.Level; l != feature.Newest {
		t.Errorf("a new cluster is at level %d", l)
	}
	// This is the cluster record as a released version wrote it.
	old := []byte(`{"format":1,"data":{"id":"one","region":"r","replicationFactor":1,"partitionBits":1}}`)
	if _, err := s.write(ctx(t), keyCluster, entry{value: old}, b.sync(s, m).Revision); err != nil {
		t.Fatal(err)
	}
	c := b.sync(s, m).Cluster
	if err := c.Require(feature.Newest, "This"); c.Level != 1 || !fault.Is(err, fault.NotImplemented) {
		t.Errorf("got %+v: %v; want the released level and NotImplemented", c, err)
	}
	require.Value(s.BeginMigration(ctx(t)))(t)
	require.Value(s.FinishMigration(ctx(t)))(t)
	for _, l := range []feature.Level{feature.Newest, feature.Oldest} { // the level never decreases
		if _, err := s.RaiseLevel(ctx(t), l); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.SetConsistency(ctx(t), catalog.Degraded); err != nil {
		t.Fatal(err)
	}
	c = b.sync(s, m).Cluster
	if err := c.Require(feature.Newest, "This"); c.Level != feature.Newest || c.ID != "one" || err != nil {
		t.Errorf("got %+v: %v; want cluster one at the newest level", c, err)
	}
	if err := m.Export(kept); err != nil {
		t.Fatal(err)
	}

	// When a later version raises the level, running mirrors see the new level, and new processes
	// cannot join.
	if _, err := s.RaiseLevel(ctx(t), feature.Newest+1); err != nil {
		t.Fatal(err)
	}
	if c := b.sync(s, m).Cluster; c.ID != "one" || c.Level.Outgrown() == nil {
		t.Errorf("a process that runs sees %+v", c)
	}
	if _, err := s.SetConsistency(ctx(t), catalog.Consistent); !fault.Is(err, fault.NotImplemented) {
		t.Errorf("a change by an older version: %v", err)
	}
	if c := b.sync(s, b.mirror(MirrorOptions{})).Cluster; c.ID != "" || c.Level.Outgrown() == nil {
		t.Errorf("a new process sees %+v", c)
	}
	back := b.mirror(MirrorOptions{PersistTo: kept})
	if err := back.WaitSynced(ctx(t)); err != nil {
		t.Fatal(err)
	}
	if err := back.Doubt(); !fault.Is(err, fault.NotImplemented) {
		t.Errorf("a process that comes back: %v", err)
	}
}
