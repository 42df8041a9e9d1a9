package simulation

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

const (
	// claimLife exceeds the time for which a crashed upload or re-encryption protects its blocks.
	claimLife = 49 * time.Hour
	// shortGrace replaces the grace period of block nodes once no client writes any more.
	shortGrace = 20 * time.Second
	// collectionTimeout covers the default grace period, with which garbage was queued before.
	collectionTimeout = 13 * time.Minute
)

// checkGarbage deletes all objects and uploads, and expects all blocks and tombstones to disappear.
// Leftovers of crashes wait for the daily sweep, which the operator starts early.
func (g *game) checkGarbage() {
	for _, n := range g.c.Blocks {
		n.Stop()
		n.Env = append(n.Env, "HANGAR_BLOCKS_GC_UNSAFE=true", fmt.Sprint("HANGAR_BLOCKS_GC_GRACE=", shortGrace))
	}
	g.launch(g.c.Nodes())
	g.c.AwaitHealthy()

	g.emptyBucket(harness.Bucket)
	g.emptyBucket(g.objects.model.Name)
	for _, n := range slices.Concat(g.c.Gateways, g.c.Admins[1:]) { // idle processes cost CPU time
		n.Stop()
	}
	g.setClocks(claimLife)

	time.Sleep(2 * shortGrace)
	require.NoError(g.t, g.operator.repair("blockRefs"))
	waiting := slices.Concat(g.c.Blocks, g.members(g.c.Meta))
	err := require.Poll(g.t.Context(), func() error {
		for ; len(waiting) > 0; waiting = waiting[1:] {
			if err := checkEmpty(g.statistics(waiting[0])); err != nil {
				return fmt.Errorf("%s: %w", waiting[0], err)
			}
		}
		return nil
	}, require.Within(collectionTimeout), require.Every(shortGrace))
	if err != nil {
		g.violation("garbage collection", "%v. The problems are %+v", err, g.c.Health().Problems)
		return
	}
	g.c.Logf("all garbage is freed")
}

// emptyBucket permanently deletes all versions and uploads. Clients have left legal holds on some.
func (g *game) emptyBucket(name string) {
	ctx, client := g.t.Context(), g.c.S3(0)
	bucket := bucketmodel.Client{S3: client, Bucket: name}
	g.abortUploads(name)
	for _, v := range require.Value(bucket.List(ctx))(g.t) {
		if g.versioned && name == harness.Bucket && v.ETag != "" {
			off := &types.ObjectLockLegalHold{Status: types.ObjectLockLegalHoldStatusOff}
			require.Value(client.PutObjectLegalHold(ctx, &s3.PutObjectLegalHoldInput{Bucket: &name, Key: &v.Key, VersionId: &v.ID, LegalHold: off}))(g.t)
		}
		require.Value(client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &name, Key: &v.Key, VersionId: &v.ID}))(g.t)
	}

	if left := require.Value(bucket.List(ctx))(g.t); len(left) > 0 {
		g.violation("durability", "bucket %s lists deleted versions: %v", name, left)
	}
}

// abortUploads aborts the multipart uploads that have failed during the faults.
func (g *game) abortUploads(bucket string) {
	ctx, client := g.t.Context(), g.c.S3(0)
	list := require.Value(client.ListMultipartUploads(ctx, &s3.ListMultipartUploadsInput{Bucket: &bucket}))(g.t)
	for _, u := range list.Uploads {
		require.Value(client.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: &bucket, Key: u.Key, UploadId: u.UploadId}))(g.t)
	}
}

// checkEmpty expects a node to have no blocks, and no tombstones of objects. Live rows are no garbage,
// because the audit log has some.
func checkEmpty(s adminv2.NodeStatistics) error {
	if b := s.Blocks; b != nil {
		return require.That(b.Blocks == 0 && b.LiveBytes == 0 && b.Wanted == 0, "it has blocks: %+v", *b)
	}
	for _, table := range s.Rows.Tables {
		if table.Name == nodeapi.ObjectRows && table.Vacant > 0 {
			return fmt.Errorf("it has tombstones: %+v", table)
		}
	}
	return nil
}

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
