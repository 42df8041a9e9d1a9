package recovery

import (
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcli"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

// collectionTime exceeds the grace period of block nodes, which passes before a sweep finds an owner, and
// again before its blocks are deleted.
const collectionTime = 12 * time.Minute

// loseRows is like loseChanges, but only metadata nodes fail. No former block node then has a copy of
// the blocks that garbage collection deletes before the merge.
func (s *story) loseRows(missed, later func()) {
	first, second := s.machines[0].meta, s.machines[1].meta
	s.giveUp(first, second, missed)
	later()
	s.collectGarbage()
	bringBack(first, second)
}

// giveUp rebuilds without two metadata nodes, after changes that the survivor has missed.
func (s *story) giveUp(first, second *simcluster.Node, missed func()) {
	time.Sleep(replicationTime)
	survivor := s.machines[2].meta
	s.c.Crash(survivor)
	missed()

	s.c.Crash(first, second)
	bringBack(survivor)
	s.expectExit(exitPartial)
}

func bringBack(nodes ...*simcluster.Node) {
	for _, n := range nodes {
		n.Launch()
	}
	time.Sleep(reactionTime)
}

func (s *story) collectGarbage() {
	time.Sleep(collectionTime)
	s.mustRun("repair", "block-refs", "--wait")
	time.Sleep(collectionTime)
}

func (s *story) mustRun(args ...string) {
	s.t.Helper()
	if output, exitCode := simcli.Run(s.c, args...); exitCode != 0 {
		s.t.Fatalf("%v: got exit code %d, want 0\n%s", args, exitCode, output)
	}
}

func (s *story) putVersion(key string, content bucketmodel.Content) (id *string) {
	return new(require.Value(bucketmodel.Client{S3: s.s3, Bucket: versionedBucket}.Put(s.t.Context(), key, content))(s.t).ID)
}

func (s *story) deleteVersion(key string, id *string) {
	require.Value(s.s3.DeleteObject(s.t.Context(), &s3.DeleteObjectInput{Bucket: new(versionedBucket), Key: &key, VersionId: id}))(s.t)
}

func (s *story) expectVersion(key string, id *string, want bucketmodel.Content) {
	s.t.Helper()
	require.Value(bucketmodel.Client{S3: s.s3, Bucket: versionedBucket}.Read(s.t.Context(), key, id, want))(s.t)
}

// The store shows the upload as unfinished, so a client aborts it and writes the key again.
func TestAbortKeepsTheBlocksOfAMissedCompletion(t *testing.T) {
	play(t, 3, func(s *story) {
		content := bucketmodel.Seeded{Seed: 1, Size: blockBytes}
		s.putVersion("completed", bucketmodel.Text("older"))
		u := s.beginUpload(versionedBucket, "completed")
		u.sendPart(content)

		s.loseRows(u.complete, func() {
			s.putVersion(u.key, bucketmodel.Text("newer"))
			u.abort()
		})
		s.expectExit(0)
		s.expectVersion(u.key, u.version, content)
	})
}

// A rewind adds a version that shares the content of an older one.
func TestDeletionKeepsTheBlocksOfAMissedRewind(t *testing.T) {
	play(t, 3, func(s *story) {
		const key = "rewound"
		content := bucketmodel.Seeded{Seed: 1, Size: blockBytes}
		original := s.putVersion(key, content)
		time.Sleep(reactionTime)
		before := time.Now().UTC().Format(time.RFC3339)
		time.Sleep(reactionTime)
		s.putVersion(key, bucketmodel.Text("mistake"))

		rewind := func() { s.mustRun("bucket", "rewind", versionedBucket, "--prefix", key, "--to", before, "--yes") }
		s.loseRows(rewind, func() { s.deleteVersion(key, original) })
		s.expectExit(0)
		s.expectContent(versionedBucket, key, content)
	})
}

// Deleting the only version that the store knows leaves a tombstone, like a deletion without versioning.
func TestTombstoneKeepsTheBlocksOfAMissedVersion(t *testing.T) {
	play(t, 3, func(s *story) {
		const key = "outlived"
		content := bucketmodel.Seeded{Seed: 1, Size: blockBytes}
		var missed *string

		s.loseRows(func() { missed = s.putVersion(key, content) }, func() {
			s.deleteVersion(key, s.putVersion(key, bucketmodel.Text("successor")))
		})
		s.expectExit(0, "--revive")
		s.expectVersion(key, missed, content)
	})
}

// A doubtful version keeps the first loss recorded. The write between the losses replaces nothing that
// the second one has lost.
func TestSecondLossKeepsTheBlocksOfAMissedOverwrite(t *testing.T) {
	play(t, 3, func(s *story) {
		s.loseRows(func() { s.putVersion("doubtful", bucketmodel.Text("missed")) }, func() {
			s.deleteVersion("doubtful", s.putVersion("doubtful", bucketmodel.Text("successor")))
		})
		s.expectExit(exitPartial)

		const key = "overwritten"
		bucket := bucketmodel.Client{S3: s.s3, Bucket: harness.Bucket}
		content := bucketmodel.Seeded{Seed: 1, Size: blockBytes}
		require.Value(bucket.Put(s.t.Context(), key, bucketmodel.Text("between the losses")))(s.t)
		s.loseRows(func() { require.Value(bucket.Put(s.t.Context(), key, content))(s.t) }, func() {})

		s.runRecover("--revive")
		s.expectContent(bucket.Bucket, key, content)
	})
}

// The first nodes to return have a deletion, and the last ones a later write.
func TestPartialMergeKeepsTheBlocksOfALaterWrite(t *testing.T) {
	play(t, 3, func(s *story) {
		const key = "recreated"
		ctx, bucket := s.t.Context(), bucketmodel.Client{S3: s.s3, Bucket: harness.Bucket}
		require.Value(bucket.Put(ctx, key, bucketmodel.Text("first")))(s.t)
		a, b := s.machines[0].meta, s.machines[1].meta
		s.giveUp(a, b, func() { require.Value(bucket.Delete(ctx, key))(s.t) })

		c, d := s.c.Add(simcluster.Meta, a.Zone), s.c.Add(simcluster.Meta, b.Zone)
		time.Sleep(reactionTime)
		s.expectExit(exitPartial)
		content := bucketmodel.Seeded{Seed: 1, Size: blockBytes}
		s.giveUp(c, d, func() { require.Value(bucket.Put(ctx, key, content))(s.t) })

		bringBack(a, b)
		s.expectExit(exitPartial)
		s.collectGarbage()
		bringBack(c, d)
		s.expectExit(0)
		s.expectContent(bucket.Bucket, key, content)
	})
}

// The block nodes keep the references of a deleted version while a loss is recorded.
func TestDeletedVersionIsNotListedAsLost(t *testing.T) {
	play(t, 3, func(s *story) {
		content := bucketmodel.Seeded{Seed: 1, Size: blockBytes}
		s.putVersion("rotten", content)
		time.Sleep(replicationTime)

		s.inflict(dead, s.machines[0])
		s.inflict(dead, s.machines[1])
		survivor := s.machines[2].blocks
		survivor.Stop()
		corruptContent(s.t, survivor.Dir, content.Bytes())
		survivor.Launch()
		time.Sleep(reactionTime)
		s.expectExit(exitPartial)
		s.mustRun("repair", "scrub", "start")
		time.Sleep(collectionTime)
		if list, _ := simcli.Run(s.c, "object", "lost"); !strings.Contains(list, "rotten") {
			s.t.Fatalf("expected a lost version, got:\n%s", list)
		}

		s.mustRun("object", "lost", "--delete", "--yes")
		time.Sleep(collectionTime)
		s.mustRun("object", "lost")
		if status := s.status(); strings.Contains(status, "lost-data") {
			s.t.Errorf("expected no lost data after its deletion, got:\n%s", status)
		}
	})
}
