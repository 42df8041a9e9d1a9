package standalone

import (
	"context"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/gateway"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
)

// TestGatewayWorkersHaveTheirPermissions checks that a gateway finds the other gateways, and that
// an admin process lists its workers, with the NATS users of hangar init secrets.
func TestGatewayWorkersHaveTheirPermissions(t *testing.T) {
	g := newGuarded(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	store, err := control.OpenStore(ctx, g.as(t, "control").NATS(), control.StoreOptions{})
	require.NoError(t, err)
	_, _, err = store.CreateCluster(ctx, catalog.Cluster{ID: "x", Region: "hangar", ReplicationFactor: 1, PartitionBits: 3})
	require.NoError(t, err)
	launch(t, g.environ("gateway", "z1", "HANGAR_S3_ADDR=127.0.0.1:0", "HANGAR_K2V_ADDR=", "HANGAR_WEB_ADDR="), gateway.RunProcess)

	var found []nodeapi.Node
	peer := g.as(t, "gateway")
	require.Eventually(t, "the gateway is listed", func() error {
		found, err = nodeapi.Gateways(ctx, peer.NATS())
		require.NoError(t, err)
		return require.That(len(found) > 0, "the list is empty")
	}, require.During(ctx))
	workers, err := nodeapi.Remote{Caller: g.as(t, "admin"), Service: "gateway", Node: found[0].ID}.Workers(ctx)
	if err != nil || len(workers) == 0 {
		t.Errorf("workers %+v, %v", workers, err)
	}
	if v := g.log.violations(); len(v) > 0 {
		t.Errorf("%d permission violations, such as\n%s", len(v), v[0])
	}
}
