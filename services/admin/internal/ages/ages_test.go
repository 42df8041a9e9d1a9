package ages

import (
	"testing"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
)

// TestRolledBackNodeKeepsItsHigherAge checks that a node that restarts with stale data is recorded with its
// earlier, higher logical clock (nodeapi.Age). A node that was not rolled back, or runs another
// version of Hangar, is recorded with the clock value that it reports.
func TestRolledBackNodeKeepsItsHigherAge(t *testing.T) {
	t.Parallel()
	self, node := object.NewNodeID(), object.NewNodeID()
	copied := nodeapi.Age(0).Begun()
	before := copied.Grown(1).Grown(1).Grown(1)
	again := before.Begun()

	for _, c := range []struct {
		what, version string
		now, stored   nodeapi.Age
	}{
		{"goes on", "new", before.Grown(1), before.Grown(1)},
		{"starts again", "new", again, again},
		{"went back", "new", copied.Begun(), before},
		{"has old rows by order", "old", copied, copied},
	} {
		last := map[object.NodeID]nodeapi.Age{node: before}
		nodes := []ops.Node{{Node: nodeapi.Node{ID: self, Version: "new"}}, {Node: nodeapi.Node{ID: node, Version: c.version, Status: nodeapi.Status{Age: c.now}}}}
		keepHighestAges(last, nodes, self)
		if nodes[1].Age != c.stored || last[node] != c.stored {
			t.Errorf("a node that %s: %d is noted of %d and then %d", c.what, nodes[1].Age, before, c.now)
		}
	}
}
