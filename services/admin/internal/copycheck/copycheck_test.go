package copycheck

import (
	"testing"
	"testing/fstest"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/admin/internal/ops/opstest"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

func TestOnlyAMachineThatHasStayedEndsTheStandby(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	ctx := t.Context()
	cluster, _ := opstest.New(t)
	_, rev, err := cluster.Store.CreateCluster(ctx, catalog.Cluster{ID: catalog.RandomHex(16), Region: "home", ReplicationFactor: 1, PartitionBits: 8})
	require.NoError(t, err)
	require.NoError(t, cluster.Mirror.WaitRevision(ctx, rev))

	start := func(what, dir string, root fstest.MapFS, wantStandby bool) *Checker {
		t.Helper()
		c := &Checker{Store: cluster.Store, Mirror: cluster.Mirror, Log: cluster.Log, Dir: dir, Root: root}
		require.NoError(t, c.step(ctx))
		if got := cluster.View().Cluster.InStandby(); got != wantStandby {
			t.Fatalf("after the start of %s: got standby = %v, want %v", what, got, wantStandby)
		}
		return c
	}

	first, second, added := t.TempDir(), t.TempDir(), t.TempDir()
	start("the first machine", first, machine("first"), false)
	start("the second machine", second, machine("second"), false)
	start("a clone of the first", first, machine("clone"), true)
	moved := start("that clone again", first, machine("clone"), true)
	start("a clone of the second", second, machine("other clone"), true)
	start("a new machine", added, machine("new"), true)
	start("that machine again", added, machine("new"), true)

	start("the second machine in its place", second, machine("second"), false)
	require.NoError(t, moved.step(ctx))
	start("the moved machine", first, machine("clone"), false)
}
