package antientropy

import (
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/rotation"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestIdleNodeComparesInRotationAndChangedNodeWithAllPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const peers = 5 * rotation.Comparisons
		p := newPair(t, 1, false)
		ring := &layout.Ring{Epoch: 1, Bits: bits}
		var all []uint16
		for i := range peers + 1 {
			ring.Nodes = append(ring.Nodes, object.NodeID{byte(i + 1)})
			all = append(all, uint16(i))
		}
		for range 1 << bits {
			ring.Assign = append(ring.Assign, all)
		}

		p.worker.peers = map[object.NodeID]*peer{}
		expect := func(when string, want int64) {
			t.Helper()
			time.Sleep(interval)
			p.worker.pass(t.Context(), ring)
			if got := p.worker.Stats().Rounds.Swap(0); got != want {
				t.Fatalf("%s: compared with %d peers, want %d", when, got, want)
			}
		}

		expect("after the start", peers)
		expect("idle", rotation.Comparisons)
		p.worker.CompareAnew()
		expect("on request", peers)
		ring.Epoch++
		expect("after a layout change", peers)

		written := time.Now()
		p.local.write(key(1), written)
		expect("after a write that the peers missed", peers)
		expect("while they differ", peers)
		p.remote.write(key(1), written)
		expect("after the repair", peers)
		expect("idle again", rotation.Comparisons)
	})
}
