package blockrpc

import (
	"testing"
	"time"

	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// TestBlockMayWaitForASlowLink checks that a write counts as progressing while it waits for a slow
// link. The node in the local zone is idle during that wait, and must not count as stalled.
func TestBlockMayWaitForASlowLink(t *testing.T) {
	home := object.NewNodeID()
	second := object.NewNodeID()
	third := object.NewNodeID()
	h := newHealth(func(n object.NodeID) bool { return n != home })
	q := newQuorum([]layout.ReplicaSet{{home, second, third}}, false)
	h.record(second).flying = 4 << 20
	if h.moving(q, time.Minute) {
		t.Error("it moves although nobody takes anything")
	}

	h.moved(second)
	if !h.moving(q, time.Minute) {
		t.Error("it is given up while the second zone takes the blocks before it")
	}

	h.record(home).RecordGone()
	h.record(third).flying = 1 << 20
	if h.moving(q, time.Minute) {
		t.Error("it moves although two of three are silent")
	}
}
