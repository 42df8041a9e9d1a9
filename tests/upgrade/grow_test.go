package upgrade

import (
	"context"
	"fmt"
	"testing"
	"time"

	"hangar.example/hangar.git/tests/harness"
)

// TestReleasedDataCanBeReplicated opens a data directory of the first release, adds nodes to raise the
// replication factor to 2, and removes the nodes again. All data must be intact after each change.
func TestReleasedDataCanBeReplicated(t *testing.T) {
	t.Parallel()
	want := readResponses(t, release01)
	ctx := harness.Context(t)
	nats := harness.FreeAddr(t)
	server := harness.StartOn(t, unpackFixture(t, release01), "HANGAR_NATS_LISTEN="+nats, "HANGAR_NATS_TOKEN=secret")
	s := storeOf(t, server)
	for _, service := range []string{"meta", "blocks"} {
		ops := harness.FreeAddr(t)
		p := harness.Run(t, []string{
			"HANGAR_NATS_URL=nats://" + nats, "HANGAR_NATS_TOKEN=secret", "HANGAR_ZONE=second", "HANGAR_OPS_ADDR=" + ops, "HANGAR_DATA_DIR=" + t.TempDir(),
		}, harness.Bin(t, service))
		t.Cleanup(p.Stop)
	}

	s.awaitLevel(ctx, newest)
	var join, leave []map[string]any
	for len(join) < 2 {
		var status struct {
			Nodes []struct{ ID, Service, Zone string }
		}
		s.call("GET", "GetClusterStatus", nil, &status)
		join, leave = nil, nil
		for _, n := range status.Nodes {
			if n.Zone == "second" {
				join = append(join, map[string]any{"id": n.ID, "service": n.Service, "zone": n.Zone, "capacity": int64(1) << 40, "tags": []string{}})
				leave = append(leave, map[string]any{"id": n.ID, "remove": true})
			}
		}
		pause(ctx, t)
	}

	for i, change := range []map[string]any{
		{"roles": join, "parameters": map[string]int{"copies": 2}},
		{"roles": leave, "parameters": map[string]int{"copies": 1}},
	} {
		s.call("POST", "UpdateClusterLayout", change, nil)
		s.call("POST", "ApplyClusterLayout", map[string]int{"version": i + 2}, nil)
		for {
			var l struct{ Change any }
			s.call("GET", "GetClusterLayout", nil, &l)
			if l.Change == nil {
				break
			}
			pause(ctx, t)
		}

		s.compare(ctx, fmt.Sprint("change ", i+1), want)
	}
}

// pause waits between two polls, and fails the test if ctx ends.
func pause(ctx context.Context, t *testing.T) {
	t.Helper()
	select {
	case <-ctx.Done():
		t.Fatal(ctx.Err())
	case <-time.After(50 * time.Millisecond):
	}
}
