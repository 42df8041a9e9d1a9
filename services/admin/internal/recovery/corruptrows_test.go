package recovery

import (
	"testing"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestPlanToGiveUpRowsOutlastsTheRebuildOfBlocks(t *testing.T) {
	meta, blocks := object.NodeID{1}, object.NodeID{2}
	planID := func(lost ...object.NodeID) string {
		var s survey
		s.Current = &catalog.Layout{}
		s.Current.Meta.Nodes = []object.NodeID{meta, {3}, {4}}
		s.Lost = lost

		var p adminv2.RecoveryPlan
		s.planGiveUpRows(&p)
		return p.ID
	}

	if before, after := planID(meta, blocks), planID(meta); before != after {
		t.Errorf("got the plan %s after the rebuild of a block node, want %s", after, before)
	}
	if planID(meta) == planID() {
		t.Error("the plan is the same with and without a lost metadata node")
	}
}
