package recovery

import (
	"testing"

	"hangar.example/hangar.git/services/admin/internal/ops/layouts"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestOfflineHostIsReportedIfTheRebuildEndsDuringTheSurvey(t *testing.T) {
	node := object.NodeID{1}
	listedEarlier := adminv2.Machine{Name: "attic", Control: true, Nodes: []string{node.Long()}, Partitions: 192}
	for name, c := range map[string]struct {
		layout catalog.Layout
		want   int
	}{
		"before the rebuild": {catalog.Layout{Roles: []catalog.Role{{Node: node}}}, 0},
		"during the rebuild": {catalog.Layout{Change: &catalog.Change{}}, 0},
		"after the rebuild":  {catalog.Layout{}, 1},
	} {
		s := survey{Rebuild: layouts.Rebuild{Current: &c.layout}, machines: []adminv2.Machine{listedEarlier}}
		if got := s.offlineHosts(); len(got) != c.want {
			t.Errorf("%s: got the messages %q, want %d", name, got, c.want)
		}
	}
}
