package blockrpc

import (
	"testing"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
)

// TestUploadSwitchesOnlyToAMuchFasterZone checks that a running upload switches only to a much faster
// or unmeasured zone, because both zones share the uplink during a switch.
func TestUploadSwitchesOnlyToAMuchFasterZone(t *testing.T) {
	for rate, changes := range map[float64]bool{0: true, 120_000: false, 300_000: true} {
		h := newHealth(func(object.NodeID) bool { return true })
		present := object.NewNodeID()
		other := object.NewNodeID()
		h.target = remoteTarget{node: present, began: time.Now().Add(-2 * targetLifetime)}
		h.record(present).rate, h.record(present).flying, h.record(other).rate = 100_000, 1<<20, rate
		if is := h.compareRemote(other, present) < 0; is != changes {
			t.Errorf("a zone of %v bytes a second takes over from one of 100,000: %v", rate, is)
		}
	}
}
