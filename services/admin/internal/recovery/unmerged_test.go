package recovery

import (
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestHoldForUnmergedDataLastsAsLongAsAWarning(t *testing.T) {
	node := func(service, host string, warnings ...string) nodeapi.Node {
		return nodeapi.Node{ID: object.NewNodeID(), Service: service, Hostname: host, Status: nodeapi.Status{WarningSources: warnings}}
	}
	holder, other := node(ops.ServiceMeta, "a"), node(ops.ServiceMeta, "b")
	reporter := node(ops.ServiceAdmin, "a", "former meta")
	l := &catalog.Layout{}

	for _, step := range []struct {
		name         string
		up           []nodeapi.Node
		givenUp      bool
		held, warned bool
	}{
		{name: "reported", up: []nodeapi.Node{holder, other, reporter}, held: true},
		{name: "its machine is down", up: []nodeapi.Node{other}, held: true, warned: true},
		{name: "merged while another node is down", up: []nodeapi.Node{holder}},
		{name: "reported again", up: []nodeapi.Node{holder, other, reporter}, held: true},
		{name: "its machine was given up", up: []nodeapi.Node{other}, givenUp: true},
	} {
		l.Meta = layout.Ring{Nodes: []object.NodeID{holder.ID, other.ID}}
		if step.givenUp {
			l.Meta.Nodes = []object.NodeID{other.ID}
		}

		l.UnmergedOn = unmergedOn(l, step.up)
		warnings := unmergedDownWarnings(l, step.up)
		warned := slices.ContainsFunc(warnings, func(w string) bool { return strings.Contains(w, holder.ID.String()) })
		if held := l.CheckNoLoss() != nil; held != step.held || warned != step.warned {
			t.Errorf("%s: got held %t and the warnings %q, want held %t and warned %t", step.name, held, warnings, step.held, step.warned)
		}
	}
}
