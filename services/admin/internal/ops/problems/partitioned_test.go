package problems

import (
	"testing"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/wire/outage"
)

func TestNodeThatAnswersFromASilentZoneIsUp(t *testing.T) {
	since := time.Now()
	out := &outage.Outage{Home: "a", Zones: []outage.Zone{{Name: "b", Since: since}}}
	for name, c := range map[string]struct {
		node ops.Node
		want bool
	}{
		"last seen before the outage":    {ops.Node{Node: nodeapi.Node{Zone: "b"}, LastSeen: since.Add(-time.Second)}, true},
		"in a listing that began before": {ops.Node{Node: nodeapi.Node{Zone: "b"}, LastSeen: since.Add(time.Second / 2)}, true},
		"answered since":                 {ops.Node{Node: nodeapi.Node{Zone: "b"}, LastSeen: since.Add(3 * time.Second)}, false},
		"in a zone that is not affected": {ops.Node{Node: nodeapi.Node{Zone: "c"}, LastSeen: since.Add(-time.Second)}, false},
	} {
		if got := partitioned(out, c.node); got != c.want {
			t.Errorf("%s: partitioned is %t", name, got)
		}
	}

	if partitioned(nil, ops.Node{Node: nodeapi.Node{Zone: "b"}}) {
		t.Error("a node is partitioned without an outage")
	}
}
