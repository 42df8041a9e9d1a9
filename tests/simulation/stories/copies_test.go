package stories

import (
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

// mixedWriters store objects of all sizes.
var mixedWriters = []writer{
	{inline, 20 * time.Millisecond},
	{oneBlock, harness.Size(100*time.Millisecond, 20*time.Millisecond)},
	{manyBlocks, harness.Size(3*time.Second, 200*time.Millisecond)},
}

func TestReplicationFactorChangeIsTransparent(t *testing.T) {
	play(t, simcluster.Options{Storage: 2, Copies: 1, Gateways: 2}, func(t *testing.T, c *cluster) {
		stop := c.startWriters(mixedWriters...)
		for _, copies := range []int{2, 1} {
			c.apply(adminv2.LayoutParameters{Copies: copies})
			c.awaitStable()
		}
		stop()
		require.NoError(t, c.model.CheckListing(t.Context(), c.S3(0)))
	})
}

// One of two machines is lost permanently, so that no quorum remains. The other continues alone,
// until a third machine joins it.
func TestTwoReplicasSurviveOneLoss(t *testing.T) {
	play(t, simcluster.Options{Storage: 2}, func(t *testing.T, c *cluster) {
		c.fill(60)
		c.Crash(c.Meta[1], c.Blocks[1])
		c.apply(adminv2.LayoutParameters{Copies: 1}, c.Meta[1].Removal(), c.Blocks[1].Removal())
		c.await("both nodes are skipped", func() error {
			require.NoError(t, c.Admin("ClusterLayoutSkipDeadNodes", map[string]uint64{"version": c.layout().Version}, nil))
			change := c.layout().Change
			return require.That(change == nil || len(change.Skipped) == 2, "got %+v", change)
		})
		c.awaitStable()
		c.verify()

		meta := c.Add(simcluster.Meta, "z2")
		blocks := c.Add(simcluster.Blocks, "z2")
		c.AwaitListed(meta, blocks)
		c.apply(adminv2.LayoutParameters{Copies: 2}, meta.Role(), blocks.Role())
		c.awaitStable()
		c.verify()
	})
}
