package recovery

import (
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcli"
)

// collectionTime exceeds the grace period of block nodes, which passes before a sweep finds an owner, and
// again before its blocks are deleted.
const collectionTime = 12 * time.Minute

// loseRows is like loseChanges, but only metadata nodes fail. No former block node then has a copy of
// the blocks that garbage collection deletes before the merge.
func (s *story) loseRows(missed, later func()) {
	time.Sleep(replicationTime)
	first, second, survivor := s.machines[0].meta, s.machines[1].meta, s.machines[2].meta
	s.c.Crash(survivor)
	missed()

	s.c.Crash(first, second)
	survivor.Launch()
	time.Sleep(reactionTime)
	s.expectExit(exitPartial)

	later()
	time.Sleep(collectionTime)
	s.mustRun("repair", "block-refs", "--wait")
	time.Sleep(collectionTime)

	first.Launch()
	second.Launch()
	time.Sleep(reactionTime)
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
