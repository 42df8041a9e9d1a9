package upgrade

import (
	"net/http"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/fleet"
)

// TestMigrationWaitsForTheProcessThatHoldsTheLevel starts an admin process of this build in a cluster of
// release 1.3 that its operator holds at level 19.
func TestMigrationWaitsForTheProcessThatHoldsTheLevel(t *testing.T) {
	t.Parallel()
	ctx := harness.Context(t)
	c := startDegradedCluster(t, released(t, release13), map[string][]string{"admin-1": {"HANGAR_MAX_FEATURE_LEVEL=19"}})
	require.NoError(t, c.Add("admin-2", fleet.Admin, "zone-2"))
	s := clusterStore(ctx, t, c)
	holder := awaitAdminOf(s, "zone-1")

	current := filepath.Dir(harness.Bin(t, "hangar"))
	require.NoError(t, c.Install("admin-2", current))
	require.NoError(t, c.Kill("admin-2"))
	require.NoError(t, c.Start("admin-2"))
	expectRefusal(t, c.Process("admin-2"), "HANGAR_MAX_FEATURE_LEVEL", "admin node "+holder[:32]) // the Admin API pads ids with zeros
	if level := require.Value(c.Layouts().Level(ctx))(t); level != 19 {
		t.Fatalf("after the refusal: got the feature level %d, want 19", level)
	}

	require.NoError(t, c.Remove("admin-1"))
	require.NoError(t, replace(ctx, c, "admin-2", current))
	s.awaitLevel(ctx, int(feature.Oldest))
	s.compare(ctx, "after the migration", readResponses(t, degradedCluster))
}

// awaitAdminOf returns the id of the running admin process of a zone.
func awaitAdminOf(s *store, zone string) (id string) {
	require.Until(s.t, "the admin process of "+zone+" reports", func() bool {
		var status struct{ Nodes []fleet.Node }
		s.call(http.MethodGet, "GetClusterStatus", nil, &status)
		for _, n := range status.Nodes {
			if n.IsUp && n.Service == fleet.Admin && n.Zone == zone {
				id = n.ID
			}
		}
		return id != ""
	})
	return id
}

// TestLimitBelowTheOldestLevelIsRefused checks that a server with its former limit leaves the store to
// release 1.3.
func TestLimitBelowTheOldestLevelIsRefused(t *testing.T) {
	t.Parallel()
	const limit = "HANGAR_MAX_FEATURE_LEVEL=19"
	old := hangarOf(t, release13)
	dir := unpackFixture(t, heldStore)
	expectRefusal(t, harness.NewServer(t, dir, limit).Launch(nil, "server"), "needs level 20")

	storeOf(t, startRelease(t, old, dir, limit)).awaitLevel(harness.Context(t), 19)
}
