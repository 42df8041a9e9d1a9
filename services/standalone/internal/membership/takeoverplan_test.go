package membership

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/services/standalone/internal/membership/machines"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestTakeoverLocksOutOnlySilentReplicatedHosts(t *testing.T) {
	const a, b, c, d = 0, 1, 2, 3
	var all []machines.Machine
	var nodes []object.NodeID
	for i, name := range []string{"a", "b", "c", "d"} {
		nodes = append(nodes, object.NewNodeID())
		all = append(all, machines.Machine{ID: machines.ID{name[0]}, Name: name, Nodes: []string{nodes[i].String()}})
	}
	group := machines.Group{Hosts: []machines.ID{all[a].ID, all[b].ID, all[c].ID}}
	threeOfFour := layout.Ring{Assign: [][]uint16{{a, b, c}, {a, b, d}, {a, c, d}, {b, c, d}}}

	for _, test := range []struct {
		name                 string
		ring                 layout.Ring
		up, lockOut, offline string
		oldMajority          string
	}{
		{"all answer", threeOfFour, "abcd", "", "", ""},
		{"two hosts are silent", threeOfFour, "ad", "b, c", "", ""},
		{"a host and another machine are silent", threeOfFour, "ab", "c", "d", ""},
		{"all replicas of a partition are silent", threeOfFour, "d", "", "a, b, c", "a, b, c"},
		{"one silent host stores nothing", layout.Ring{Assign: [][]uint16{{a}, {b}}}, "ad", "c", "b", ""},
		{"only the witness answers", layout.Ring{Assign: [][]uint16{{a, b, c}}, Witness: nodes[c]}, "cd", "", "a, b", "a, b"},
		{"only a new replica answers", layout.Ring{Assign: [][]uint16{{a}}, Next: [][]uint16{{b, d}}}, "d", "c", "a, b", "a, b"},
	} {
		up := machines.Survey{}
		for _, m := range all {
			if strings.Contains(test.up, m.Name) {
				up[m.ID] = machines.Presence{}
			}
		}
		test.ring.Nodes = nodes

		plan := planTakeover(all, group, up, &catalog.Layout{Blocks: test.ring}, false)
		if got := joinNames(plan.lockOut); got != test.lockOut {
			t.Errorf("%s: locked out: got %q, want %q", test.name, got, test.lockOut)
		}
		if got := joinNames(plan.offline); got != test.offline {
			t.Errorf("%s: offline members: got %q, want %q", test.name, got, test.offline)
		}
		if got := joinNames(plan.oldMajority); got != test.oldMajority {
			t.Errorf("%s: majority of the old group: got %q, want %q", test.name, got, test.oldMajority)
		}
	}
}
