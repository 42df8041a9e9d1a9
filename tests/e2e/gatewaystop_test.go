package e2e

import (
	"fmt"
	"maps"
	"net/http"
	"syscall"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
)

// TestStoppedGatewayIsNotListedAsDown checks that a gateway disappears from the cluster status
// after SIGTERM, while a killed gateway remains listed as down.
func TestStoppedGatewayIsNotListedAsDown(t *testing.T) {
	t.Parallel()
	cluster := harness.StartCluster(t, "--gateways", "3", "--meta", "1", "--blocks", "1", "--replication-factor", "1")
	names := map[int]string{}
	for _, p := range cluster.Processes {
		names[p.PID] = p.Name
	}

	awaitGateways := func(want map[string]bool) {
		t.Helper()
		require.Eventually(t, fmt.Sprint("the gateways are ", want), func() error {
			var status adminv2.ClusterStatus
			if err := harness.AdminCall(cluster.Admin, http.MethodGet, "/v2/GetClusterStatus", nil, &status); err != nil {
				return err
			}

			up := map[string]bool{}
			for _, n := range status.Nodes {
				if n.Service == "gateway" {
					up[names[n.PID]] = n.IsUp
				}
			}
			if !maps.Equal(up, want) {
				return fmt.Errorf("they are %v", up)
			}
			return nil
		})
	}

	awaitGateways(map[string]bool{"gateway-1": true, "gateway-2": true, "gateway-3": true})
	cluster.Signal("gateway-2", syscall.SIGTERM)
	cluster.Signal("gateway-3", syscall.SIGKILL)
	awaitGateways(map[string]bool{"gateway-1": true, "gateway-3": false})
}
