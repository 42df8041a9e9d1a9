package stories

import (
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

// splitPartitions is the number of partitions after a split. A new cluster has 256.
const splitPartitions = 4096

func TestSplitIsTransparent(t *testing.T) {
	play(t, simcluster.Options{Gateways: 2}, func(t *testing.T, c *cluster) {
		stop := c.startWriters(mixedWriters...)
		c.apply(adminv2.LayoutParameters{Partitions: splitPartitions})
		c.awaitStable()
		stop()
		require.NoError(t, c.model.CheckListing(t.Context(), c.S3(0)))
	})
}

func TestMetadataNodeDiesDuringASplit(t *testing.T) {
	play(t, simcluster.Options{Storage: 4, Zones: 3, Gateways: 2}, func(t *testing.T, c *cluster) {
		c.fill(60)
		stop := c.startWriters(writer{inline, 300 * time.Millisecond}, writer{oneBlock, 400 * time.Millisecond})

		// Nodes 0 and 3 share a zone, so partitions move to one when the other shrinks.
		shrink := func(small, large int) []adminv2.RoleChange {
			roles := []adminv2.RoleChange{c.Meta[small].Role(), c.Blocks[small].Role()}
			for _, role := range roles {
				*role.Capacity /= 3
			}
			return append(roles, c.Meta[large].Role(), c.Blocks[large].Role())
		}
		c.apply(adminv2.LayoutParameters{Partitions: splitPartitions}, shrink(3, 0)...)
		c.Meta[0].Kill()
		c.Meta[0].Start()
		c.awaitStable()

		require.NoError(t, c.ChangeLayout(shrink(0, 3)...))
		if c.layout().Change == nil {
			t.Error("the second change moves no partition")
		}
		c.awaitStable()
		stop()

		if got := c.Health().Partitions; got != splitPartitions {
			t.Errorf("partitions: got %d, want %d", got, splitPartitions)
		}
		c.verify()
		var bucket struct{ Objects int }
		require.NoError(t, c.Admin("GetBucketInfo?globalAlias="+harness.Bucket, nil, &bucket))
		if want := len(c.model.Current()); bucket.Objects != want {
			t.Errorf("counted objects: got %d, want %d", bucket.Objects, want)
		}
	})
}
