package admin_test

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/shared/domain/object"
)

// TestMachineRemovalPreconditions: removal is refused for a machine that stores needed data,
// for the machine that serves the request, and for an ambiguous name.
func TestMachineRemovalPreconditions(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.boot()
	s.machines.all = []admin.Machine{
		{ID: "aa11", Name: "cellar", Zone: "a", Here: true, Up: true},
		{ID: "bb22", Name: "attic", Zone: "b", Up: true, Nodes: []object.NodeID{metaNode}},
		{ID: "cc33", Name: "pi", Zone: "c", Up: true},
		{ID: "cc44", Name: "pi", Zone: "d"},
	}

	s.machines.unheard = []string{"pi"}
	for _, c := range []struct {
		in     m
		status int
		want   string
	}{
		{m{"machine": "cellar"}, 400, "is this machine"},
		{m{"machine": "attic"}, 409, "still stores data that the cluster needs"},
		{m{"machine": "attic", "lost": true}, 409, "has the only copy of 256 of 256 partitions"},
		{m{"machine": "pi"}, 400, "2 machines are called"},
		{m{"machine": "cc"}, 400, "2 machines are called"},
		{m{"machine": "garage"}, 404, "no machine"},
		{m{}, 400, "specify a machine"},
		{m{"machine": "c"}, 200, `"unheard":["pi"]`},
		{m{"machine": "cc33"}, 200, `"name":"pi"`}, // removal is idempotent
		{m{"machine": "attic", "lost": true, "giveUp": true}, 200, `"onlyCopies":256`},
	} {
		if a := s.call("POST", "/v2/RemoveMachine", c.in); a.status != c.status || !strings.Contains(string(a.body), c.want) {
			t.Errorf("%v: %d %s, want %d with %s", c.in, a.status, a.body, c.status, c.want)
		}
	}

	if a := s.want(200, "GET", "/v2/ListMachines", nil); strings.Contains(string(a.body), "attic") || strings.Count(string(a.body), `"name":"pi"`) != 1 {
		t.Errorf("after that there are %s", a.body)
	}
}
