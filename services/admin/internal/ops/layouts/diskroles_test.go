package layouts

import (
	"fmt"
	"testing"

	"hangar.example/hangar.git/services/admin/internal/ops/opstest"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// diskRoles stages the roles of a server with the given number of disks of 1 TiB, instead of the
// current roles.
func diskRoles(current *catalog.Layout, disks int) (changes []catalog.RoleChange) {
	for _, r := range current.Roles {
		changes = append(changes, catalog.RoleChange{Node: r.Node})
	}
	for service, count := range map[string]int{catalog.ServiceMeta: min(disks, 4), catalog.ServiceBlocks: disks} {
		for i := range count {
			r := catalog.Role{Node: object.NodeID{service[0], byte(i)}, Service: service, Zone: "box", CapacityBytes: 1 << 40, Disk: fmt.Sprint("/mnt/", i)}
			changes = append(changes, catalog.RoleChange{Node: r.Node, Role: &r})
		}
	}
	return changes
}

func newOps(t *testing.T) *Ops {
	cluster, _ := opstest.New(t)
	_, rev, err := cluster.Store.CreateCluster(t.Context(), catalog.Cluster{ID: "test", Region: "test", ReplicationFactor: 1, PartitionBits: layout.DefaultBits})
	if err == nil {
		err = cluster.Mirror.WaitRevision(t.Context(), rev)
	}
	if err != nil {
		t.Fatal(err)
	}
	return &Ops{Cluster: cluster}
}

func TestReplicasAndWitnessesFollowTheNumberOfDisks(t *testing.T) {
	o := newOps(t)
	l := &catalog.Layout{}
	for _, step := range []struct{ disks, staged, blocks, rows, mayFail int }{
		{1, 0, 1, 1, 0}, {3, 2, 2, 3, 1}, {2, 0, 2, 2, 0}, {4, 0, 2, 3, 1}, {4, 3, 3, 3, 1}, {64, 2, 2, 3, 1},
	} {
		p, err := o.Place(l, &catalog.StagedLayout{Changes: diskRoles(l, step.disks), Copies: step.staged})
		if err != nil {
			t.Fatalf("%+v: %v; want no error", step, err)
		}
		l = p.Layout.Settled()
		l.Change = nil
		if s := safety(l); s.Copies != step.blocks || s.MetaCopies != step.rows || s.Away.Nodes != step.mayFail || l.Blocks.Bits != layout.DefaultBits {
			t.Errorf("%+v: %+v with %d partitions", step, s, l.Blocks.Partitions())
		}
		if usable, ideal := p.Space[1].UsableAfter, int64(step.disks)<<40/int64(step.blocks); usable > ideal || usable < ideal*99/100 {
			t.Errorf("%+v: %d bytes are usable, want %d", step, usable, ideal)
		}
	}
}

func TestCapacityFollowsAGrownDiskUnlessTheOperatorHasSetIt(t *testing.T) {
	role := catalog.Role{Node: object.NodeID{'b'}, Service: catalog.ServiceBlocks, Disk: "/mnt/a", CapacityBytes: 800}
	plan := DiskPlan{Roles: []catalog.Role{role}, Outgrown: map[string][]int64{role.Disk: {200, 400}}}
	for before, want := range map[int64]int64{200: 800, 300: 300, 800: 800} {
		role.CapacityBytes = before
		l := &catalog.Layout{Roles: []catalog.Role{role}}
		if got := merge(l, plan.changes(l)).Roles[0].CapacityBytes; got != want {
			t.Errorf("a capacity of %d becomes %d, want %d", before, got, want)
		}
	}
}

func TestNewDiskJoinsTheZoneOfItsMachine(t *testing.T) {
	l := &catalog.Layout{Roles: []catalog.Role{{Node: object.NodeID{1}, Zone: "attic"}}}
	plan := DiskPlan{Roles: []catalog.Role{{Node: object.NodeID{1}, Zone: "local"}, {Node: object.NodeID{2}, Zone: "local"}}}
	if got := plan.changes(l).Changes[0].Role.Zone; got != "attic" {
		t.Errorf("got the zone %q, want attic", got)
	}
}
