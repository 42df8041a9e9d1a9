package machines

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// joinedMachines returns machines that each hold a replica of all data. The first machine hosts the
// control state. If there are three machines, all three host the control state.
func joinedMachines(names ...string) assessment {
	a := assessment{layout: &catalog.Layout{}}
	ring := layout.Ring{Epoch: 1, Assign: [][]uint16{nil}}
	for i, name := range names {
		node, host := object.NodeID{byte(i + 1)}, i == 0 || len(names) >= controlHosts
		ring.Nodes = append(ring.Nodes, node)
		ring.Assign[0] = append(ring.Assign[0], uint16(i))
		a.machines = append(a.machines, MachineUse{Needed: true, Machine: ops.Machine{
			ID: node.String(), Name: name, Zone: name, Up: true, Control: host, ControlReady: host, Nodes: []object.NodeID{node},
		}})
	}
	a.layout.Meta, a.layout.Blocks = ring, ring
	return a
}

func TestOverview(t *testing.T) {
	two, three := []string{"attic", "parents"}, []string{"attic", "office", "parents"}
	newcomer := func(a *assessment, name string) {
		node := object.NodeID{9}
		a.machines = append(a.machines, MachineUse{Machine: ops.Machine{ID: node.String(), Name: name, Zone: "new", Up: true, Nodes: []object.NodeID{node}}})
		a.staged = &catalog.StagedLayout{Changes: []catalog.RoleChange{{Node: node, Role: &catalog.Role{}}}}
	}

	emptyDisk := func(a *assessment, replaces ...object.NodeID) {
		m, empty := &a.machines[1], object.NodeID{9}
		a.layout.Roles = []catalog.Role{{Node: m.Nodes[0], Service: ops.ServiceMeta, Zone: m.Zone, CapacityBytes: 5000}}
		m.Nodes, a.nodes = []object.NodeID{empty}, []ops.Node{{Node: nodeapi.Node{ID: empty, Service: ops.ServiceMeta, Replaces: replaces}}}
	}

	for _, c := range []struct {
		what     string
		names    []string
		change   func(*assessment)
		want     []string
		unwanted string
	}{
		{"three machines", three, func(*assessment) {}, []string{"Any one machine may fail."}, "hangar"},
		{"two machines", two, func(*assessment) {}, []string{"No machine may fail: the cluster is unavailable without attic or parents."}, "hangar"},
		{"the control state has not spread", three, func(a *assessment) {
			a.machines[1].Control, a.machines[1].ControlReady, a.machines[2].Control, a.machines[2].ControlReady = false, false, false, false
		}, []string{"The cluster is unavailable without attic.", "still being copied"}, "Any one machine"},
		{"one of three is offline", three, func(a *assessment) { a.machines[1].Up = false },
			[]string{"No machine may fail", "hangar recover --lost office"}, "The cluster is unavailable"},
		{"the first of two is offline", two, func(a *assessment) { a.machines[0].Up = false },
			[]string{"cluster is unavailable: it is waiting for attic.", "hangar recover --lost attic"}, "may fail"},
		{"an only copy is offline", two, func(a *assessment) { a.machines[0].Up, a.machines[0].Alone = false, 1 }, []string{"bring it back"}, "--lost"},
		{"two of three are offline", three, func(a *assessment) { a.machines[0].Up, a.machines[1].Up = false, false },
			[]string{"waiting for attic and office", "hangar recover"}, "--lost"},
		{"a disk of three is empty", three, func(a *assessment) { emptyDisk(a) }, []string{
			"office has started with an empty directory meta", "hangar recover",
		}, "Any one machine"},
		{"a disk of two is empty", two, func(a *assessment) { emptyDisk(a) }, []string{"The cluster is unavailable", "mount it", "hangar recover"}, "layout remove"},
		{"a node is about to be refilled", three, func(a *assessment) { emptyDisk(a, object.NodeID{2}) }, []string{"The cluster is unavailable without"}, "empty"},
		{"a node refuses writes", three, func(a *assessment) {
			a.nodes = []ops.Node{{Up: true, Node: nodeapi.Node{ID: object.NodeID{2}, Status: nodeapi.Status{Failing: "full"}}}}
		}, []string{"unavailable without attic or parents"}, "Any one machine"},
		{"a node has lost rows", three, func(a *assessment) {
			a.nodes = []ops.Node{{Up: true, Node: nodeapi.Node{ID: object.NodeID{2}, Status: nodeapi.Status{Disk: &nodeapi.Disk{UnrestoredRows: true}}}}}
		}, []string{"unavailable without attic or parents"}, "Any one machine"},
		{"a disk is offline", three, func(a *assessment) {
			a.nodes = []ops.Node{{Up: true, Node: nodeapi.Node{Status: nodeapi.Status{OfflineNodes: []object.NodeID{{2}}}}}}
		}, []string{"unavailable without attic or parents"}, "Any one machine"},
		{"a machine is joining", three, func(a *assessment) {
			a.machines = append(a.machines, MachineUse{Machine: ops.Machine{ID: "09", Name: "cellar", Joining: true}})
		}, []string{"Any one machine may fail.", "cellar is joining"}, "--lost"},
		{"a machine has joined", three, func(a *assessment) { newcomer(a, "cellar") }, []string{"Nothing is stored on cellar", "hangar layout apply"}, "--lost"},
		{"a wiped machine has joined again", three, func(a *assessment) {
			a.machines[1].Up = false
			newcomer(a, "office")
		}, []string{"wiped", "hangar recover --lost 0200000000000000"}, "apply"},
	} {
		a := joinedMachines(c.names...)
		c.change(&a)
		v := a.overview()
		if want := v.Summary == "Any one machine may fail."; v.MayFail != want {
			t.Errorf("%s: got MayFail %v with the summary %q", c.what, v.MayFail, v.Summary)
		}
		said := v.Summary + " " + v.Pending + " " + strings.Join(v.Advice, " ")
		for _, want := range c.want {
			if !strings.Contains(said, want) || strings.Contains(said, c.unwanted) {
				t.Errorf("%s: want %q and no %q: %s", c.what, want, c.unwanted, said)
			}
		}
	}
}

func TestACorruptSurvivorMayLackWrites(t *testing.T) {
	a := joinedMachines("attic", "office", "parents")
	a.machines[0].Up = false
	if a.overview().MayLackWrites {
		t.Error("two intact replicas of three may lack writes")
	}

	a.nodes = []ops.Node{{Up: true, Node: nodeapi.Node{ID: object.NodeID{2}, Status: nodeapi.Status{Disk: &nodeapi.Disk{UnrestoredRows: true}}}}}
	if !a.overview().MayLackWrites {
		t.Error("one intact replica of three has all writes")
	}
}
