package consistency

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"testing"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/fleet"
)

// TestEmptyNodeIsNotReady checks the Helm chart's readiness probe. An added node passes at once, and
// a node that starts in the place of a lost one only after the layout change.
func TestEmptyNodeIsNotReady(t *testing.T) {
	t.Parallel()
	ctx := harness.Context(t)
	f, err := Start(t, Shape{Meta: 3, Blocks: 3, Gateways: 1, Bin: filepath.Dir(harness.Bin(t, "hangar"))})
	require.NoError(t, err)
	member := func(name string) fleet.Member {
		return f.Members()[slices.IndexFunc(f.Members(), func(m fleet.Member) bool { return m.Name == name })]
	}

	probe := func(name string, want int) error {
		require.NoError(t, f.AwaitHealthy(ctx, name))
		resp, err := http.Get(member(name).Ops + "/health?strict")
		require.NoError(t, err)
		defer resp.Body.Close()
		if resp.StatusCode != want {
			return fmt.Errorf("%s answers %s, want %d", name, resp.Status, want)
		}
		return nil
	}

	awaitReady := func(name string) {
		require.Eventually(t, name+" is ready", func() error { return probe(name, http.StatusOK) })
	}
	var roles []fleet.Role
	for _, service := range []string{fleet.Meta, fleet.Blocks} {
		lost, added, empty := service+"-1", service+"-4", service+"-5"
		require.NoError(t, f.Add(added, service, "zone-1"))
		awaitReady(added)
		require.NoError(t, f.Kill(lost))
		require.NoError(t, f.Add(empty, service, "zone-1"))
		require.NoError(t, probe(empty, http.StatusServiceUnavailable))
		require.NoError(t, probe(added, http.StatusOK))
		require.NoError(t, probe(service+"-2", http.StatusOK))

		lostID, err := member(lost).NodeID()
		require.NoError(t, err)
		emptyID, err := member(empty).NodeID()
		require.NoError(t, err)
		roles = append(roles, fleet.Role{ID: lostID, Remove: true}, fleet.Role{ID: emptyID, Zone: "zone-1", Capacity: fleet.Capacity, Tags: []string{}})
	}

	require.NoError(t, f.Layouts().Apply(ctx, roles))
	awaitReady("meta-5")
	awaitReady("blocks-5")
}
