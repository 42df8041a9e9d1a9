package fleet

import (
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestClockSkewWarnings(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for _, c := range []struct {
		name  string
		ahead []time.Duration // clock offsets of hosts a, b, …, with one process each
		want  []string
	}{
		{"alike", []time.Duration{0, -time.Second, 900 * time.Millisecond}, nil},
		{"one ahead", []time.Duration{0, time.Hour, 0}, []string{"the clock of b is 1h0m0s ahead of that of most processes: synchronize it with NTP"}},
		{"one behind, and the admin with it", []time.Duration{0, time.Hour, time.Hour}, []string{"the clock of a is 1h0m0s behind that of most processes: synchronize it with NTP"}},
		{"nobody says", nil, nil},
	} {
		f := New(nil, nil)
		for i, ahead := range c.ahead {
			id := object.NodeID{byte(i + 1)}
			n := nodeapi.Node{ID: id, Hostname: string(rune('a' + i))}
			n.Clock = now.Add(ahead)
			f.seen[nodeKey{"meta", id}] = sighting{node: n, at: now, ahead: ahead}
		}
		f.seen[nodeKey{"meta", object.NodeID{99}}] = sighting{node: nodeapi.Node{Hostname: "old"}, at: now}
		if got := f.ClockSkewWarnings(); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}
