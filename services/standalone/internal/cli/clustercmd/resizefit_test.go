package clustercmd

import (
	"maps"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone/internal/birth"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func TestResizeFitsCapacitiesToDisks(t *testing.T) {
	node := func(host string, capacity, disk int64) adminv2.NodeStatus {
		n := adminv2.NodeStatus{ID: host, Hostname: &host, Service: "blocks", Zone: "zone", IsUp: true, DataPartition: &adminv2.FreeSpace{Total: disk}}
		if capacity > 0 {
			n.Role = &adminv2.AssignedRole{Zone: "zone", Capacity: &capacity}
		}
		return n
	}

	changes, _, err := resize{add: []string{"new"}, fit: []string{"new", "moved", "pooled"}}.plan([]adminv2.NodeStatus{
		node("new", 0, 4000), node("moved", 1000, 3000), node("pooled", 1000, 1005),
		node("nominal", birth.NominalCapacity, 2000), node("assigned", 500, 2000),
	})
	require.NoError(t, err)
	got := map[string]int64{}
	for _, c := range changes {
		got[c.ID] = *c.Capacity
	}
	if want := map[string]int64{"new": 4000, "moved": 3000, "nominal": 2000}; !maps.Equal(got, want) {
		t.Errorf("capacities: got %v, want %v", got, want)
	}
}
