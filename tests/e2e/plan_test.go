package e2e

import (
	"encoding/json"
	"fmt"
	"math"
	"os/exec"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

type role struct {
	ID       string `json:"id"`
	Service  string `json:"service,omitempty"`
	Zone     string `json:"zone,omitempty"`
	Capacity int64  `json:"capacity,omitempty"`
	Remove   bool   `json:"remove,omitempty"`
}

type laidOut struct {
	Version       int
	Roles         []role
	PartitionSize int64
	Parameters    struct{ Partitions int64 }
	Change        any
}

// TestCapacityMatchesThePlan checks that a real cluster's capacity is within 2 % of the
// prediction of `hangar plan`.
func TestCapacityMatchesThePlan(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, "--meta", "3", "--blocks", "4", "--gateways", "1")
	ctx := harness.Context(t)
	read := func() (l laidOut) {
		t.Helper()
		require.NoError(t, harness.AdminCall(c.Admin, "GET", "/v2/GetClusterLayout", nil, &l))
		return l
	}

	for _, want := range []string{"a:4 a:4 b:8 c:6", "a:4 a:4 b:3 b:9", "4 4 8"} {
		before, changes := read(), []role{}
		words := strings.Fields(want)
		for _, r := range before.Roles {
			if r.Service != "blocks" {
				continue
			}
			if len(words) == 0 {
				changes = append(changes, role{ID: r.ID, Remove: true})
				continue
			}

			zone, size, placed := strings.Cut(words[0], ":")
			if !placed {
				zone, size = "a", words[0]
			}

			var tb int64
			_, err := fmt.Sscan(size, &tb)
			require.NoError(t, err)
			changes = append(changes, role{ID: r.ID, Zone: zone, Capacity: tb * 1e12})
			words = words[1:]
		}

		require.NoError(t, harness.AdminCall(c.Admin, "POST", "/v2/UpdateClusterLayout", map[string]any{"roles": changes}, nil))
		require.NoError(t, harness.AdminCall(c.Admin, "POST", "/v2/ApplyClusterLayout", map[string]any{"version": before.Version + 1}, nil))
		after := read()
		require.Eventually(t, fmt.Sprintf("the layout change for %s ends", want), func() error {
			after = read()
			return require.That(after.Change == nil && after.Version != before.Version, "the change is %v", after.Change)
		}, require.During(ctx))
		out, err := exec.Command(harness.Bin(t, "hangar"), append([]string{"plan", "--json"}, strings.Fields(want)...)...).Output()
		require.NoError(t, err)

		var planned struct{ UsableBytes int64 }
		require.NoError(t, json.Unmarshal(out, &planned))
		room := after.PartitionSize * after.Parameters.Partitions
		t.Logf("%s: planned %d, there are %d", want, planned.UsableBytes, room)
		if room == 0 || math.Abs(float64(planned.UsableBytes)/float64(room)-1) > 0.02 {
			t.Errorf("%s: planned %d bytes, and there is room for %d", want, planned.UsableBytes, room)
		}
	}
}
