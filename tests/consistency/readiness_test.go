package consistency

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/fleet"
)

// TestEmptyNodeIsNotReady checks the Helm chart's readiness probe. An added node passes at once, and
// a node that starts in the place of a lost one only after the layout change.
func TestEmptyNodeIsNotReady(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx := harness.Context(t)
	f, err := Start(t, Shape{Meta: 3, Blocks: 3, Gateways: 1, Bin: filepath.Dir(harness.Bin(t, "hangar"))})
	check(err)
	member := func(name string) fleet.Member {
		return f.Members()[slices.IndexFunc(f.Members(), func(m fleet.Member) bool { return m.Name == name })]
	}
	probe := func(name string, want int) error {
		check(f.AwaitHealthy(ctx, name))
		resp, err := http.Get(member(name).Ops + "/health?strict")
		check(err)
		defer resp.Body.Close()
		if resp.StatusCode != want {
			return fmt.Errorf("%s answers %s, want %d", name, resp.Status, want)
		}
		return nil
	}
	awaitReady := func(name string) {
		check(require.Poll(t.Context(), func() error { return probe(name, http.StatusOK) }, require.Within(time.Minute)))
	}
	var roles []fleet.Role
	for _, service := range []string{fleet.Meta, fleet.Blocks} {
		lost, added, empty := service+"-1", service+"-4", service+"-5"
		check(f.Add(added, service, "zone-1"))
		awaitReady(added)
		check(f.Kill(lost))
		check(f.Add(empty, service, "zone-1"))
		check(probe(empty, http.StatusServiceUnavailable))
		check(probe(added, http.StatusOK))
		check(probe(service+"-2", http.StatusOK))

		lostID, err := member(lost).NodeID()
		check(err)
		emptyID, err := member(empty).NodeID()
		check(err)
		roles = append(roles, fleet.Role{ID: lostID, Remove: true}, fleet.Role{ID: emptyID, Zone: "zone-1", Capacity: fleet.Capacity, Tags: []string{}})
	}
	check(f.Layouts().Apply(ctx, roles))
	awaitReady("meta-5")
	awaitReady("blocks-5")
}
