package simulation

import (
	"testing"
	"time"

	"hangar.example/hangar.git/tests/internal/simcluster"
)

// The seeds test garbage collection under faults only if it happens during their events.
func TestBlocksAreCollectedDuringTheEvents(t *testing.T) {
	p := calmPlan(1)
	simcluster.Run(t, p.cluster, func(t *testing.T, c *simcluster.Cluster) {
		g := &game{plan: p, t: t, c: c}
		newObjects(g).leaveGarbage()

		stored := g.statistics(c.Blocks[0]).Blocks.Blocks
		for range 2 {
			time.Sleep(stormLength / 2)
			before := stored
			stored = g.statistics(c.Blocks[0]).Blocks.Blocks
			if stored >= before {
				t.Errorf("got %d blocks, want fewer than %d", stored, before)
			}
		}
	})
}
