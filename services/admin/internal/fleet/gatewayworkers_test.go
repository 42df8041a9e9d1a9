package fleet

import (
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestWarningWhileAllGatewaysServeRequestsOnly(t *testing.T) {
	t.Parallel()
	longAgo := time.Now().Add(-time.Minute)
	full := sighting{node: nodeapi.Node{Service: "gateway"}}
	down := sighting{node: full.node, at: longAgo, silent: longAgo}
	requestsOnly := sighting{node: nodeapi.Node{Service: "gateway", RequestsOnly: true}}

	for name, c := range map[string]struct {
		seen []sighting
		warn bool
	}{
		"no gateway":             {nil, false},
		"one of each kind":       {[]sighting{requestsOnly, full}, false},
		"requests only":          {[]sighting{requestsOnly, {node: nodeapi.Node{Service: "admin"}}}, true},
		"the other one has died": {[]sighting{requestsOnly, down}, true},
	} {
		f := New(nil, nil)
		for i, s := range c.seen {
			f.seen[nodeKey{s.node.Service, object.NodeID{byte(i)}}] = s
		}
		if got := f.MissingGatewayWorkers(); len(got) > 0 != c.warn {
			t.Errorf("%s: warnings %q", name, got)
		}
	}
}
