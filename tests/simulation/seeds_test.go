package simulation

import (
	"fmt"
	"slices"
	"testing"

	"hangar.example/hangar.git/tests/internal/simcluster"
)

// fixedSeeds are played unless HANGAR_TEST_SEEDS names others.
var fixedSeeds = slices.Concat(classicSeeds, []uint64{
	4,  // power cuts during re-encryption, and a root key is retired
	23, // the clock of a metadata node jumps during re-encryption, and all garbage is freed
})

// classicSeeds have found their faults without the choices of extend, and so keep their plans.
var classicSeeds = []uint64{
	19,     // a hung disk during a layout change
	18,     // a wiped block node, with failing and full disks
	49,     // a metadata node is rolled back while another is down
	100,    // bit rot on a block node that misses deletions
	88037,  // the disk of a metadata node fills up during a commit
	88040,  // requests for one key pile up during an outage
	88079,  // a K2V range poll reaches no quorum
	88466,  // a CompleteMultipartUpload takes more than ten seconds
	99023,  // a metadata node has a corrupt table while another is down
	100257, // a process closes its NATS connection during a reconnection attempt

	973784311, // a power cut, and bit rot in the journal of a write that only two nodes have
	680695153, // an admin process returns from a partition during which its token was revoked
	680694780, // a block node is rolled back between an upload's blocks and its row
}

func planOf(seed uint64) plan {
	if slices.Contains(classicSeeds, seed) {
		return drawPlan(seed)
	}
	return extend(drawPlan(seed))
}

func TestSeeds(t *testing.T) {
	for _, seed := range simcluster.Seeds(t, fixedSeeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			t.Logf("to play this plan again: HANGAR_TEST_SEEDS=%d-%[1]d go test ./tests/simulation -run TestSeeds -count=10", seed)
			p := planOf(seed)
			simcluster.Run(t, p.cluster, p.play)
		})
	}
}
