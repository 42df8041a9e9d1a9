package layouts

import (
	"maps"
	"testing"
	"time"

	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestNodeIsBehindUntilItHasCompared(t *testing.T) {
	ids := []object.NodeID{{1}, {2}, {3}}
	ring := &layout.Ring{Epoch: 1, Nodes: ids, Assign: [][]uint16{{0, 1, 2}}}
	up := func(comparedAt int64, some ...object.NodeID) (nodes fleet.Cached) {
		for _, id := range some {
			nodes = append(nodes, fleet.Node{Up: true, Node: nodeapi.Node{ID: id, Status: nodeapi.Status{Disk: &nodeapi.Disk{ComparedAt: comparedAt}}}})
		}
		return nodes
	}

	behind := map[string]time.Time{}
	firstSince := map[string]time.Time{ids[0].String(): time.Unix(101, 0)}
	for i, step := range []struct {
		name  string
		nodes fleet.Cached
		want  map[string]time.Time
	}{
		{"the first node is still starting", up(0, ids[1:]...), nil},
		{"it is down", up(0, ids[1:]...), firstSince},
		{"it returns alone", up(0, ids[0]), firstSince},
		{"its last comparison is old", up(90, ids...), firstSince},
		{"it has compared", up(104, ids...), nil},
	} {
		updateBehind(behind, ring, step.nodes, i == 0, time.Unix(int64(100+i), 0))
		if !maps.EqualFunc(behind, step.want, time.Time.Equal) {
			t.Errorf("%s: got %v, want %v", step.name, behind, step.want)
		}
	}
}
