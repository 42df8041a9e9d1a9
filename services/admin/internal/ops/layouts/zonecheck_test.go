package layouts

import (
	"testing"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestCheckZone(t *testing.T) {
	// Each node is a letter in zones, and in states: up, down, full, corrupt, or leaving and up.
	for name, c := range map[string]struct {
		zones, states, zone string
		next                [][]uint16
		up, canStop         bool
	}{
		"all up":                  {zones: "abc", states: "uuu", zone: "a", up: true, canStop: true},
		"another zone is down":    {zones: "abc", states: "udu", zone: "a", up: true},
		"another zone is full":    {zones: "abc", states: "ufu", zone: "a", up: true},
		"another zone is corrupt": {zones: "abc", states: "ucu", zone: "a", up: true},
		"the zone is corrupt":     {zones: "abc", states: "cuu", zone: "a", canStop: true},
		"the zone itself is down": {zones: "abc", states: "duu", zone: "a", canStop: true},
		"majority in one zone":    {zones: "aab", states: "uuu", zone: "a", up: true},
		"misspelt zone":           {zones: "abc", states: "uuu", zone: "x"},
		"all zones":               {zones: "abc", states: "uuu", up: true},
		"all zones, one is down":  {zones: "abc", states: "uud"},
		"joining node is down":    {zones: "abcd", states: "uuld", zone: "a", next: [][]uint16{{0, 1, 3}}, up: true},
		"leaving node is needed":  {zones: "abcd", states: "dulu", zone: "c", next: [][]uint16{{0, 1, 3}}, up: true},
	} {
		var l catalog.Layout
		l.Meta.Assign = [][]uint16{{0, 1, 2}}
		l.Meta.Next = c.next
		var running []nodeapi.Node
		for i, state := range c.states {
			n := nodeapi.Node{ID: object.NewNodeID(), Service: "meta", Zone: c.zones[i : i+1]}
			l.Meta.Nodes = append(l.Meta.Nodes, n.ID)
			if state == 'f' {
				n.Failing = "the disk is full"
			}
			n.Disk = &nodeapi.Disk{UnrestoredRows: state == 'c'}
			if state != 'l' {
				l.Roles = append(l.Roles, catalog.Role{Node: n.ID, Service: n.Service, Zone: n.Zone})
			}
			if state != 'd' {
				running = append(running, n)
			}
		}

		if got := checkZone(&l, running, c.zone); got.Up.OK != c.up || got.CanStop.OK != c.canStop {
			t.Errorf("%s: got %+v, want up=%v and canStop=%v", name, got, c.up, c.canStop)
		}
	}
}
