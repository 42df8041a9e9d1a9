package recovery

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcli"
)

// loseChanges makes some changes while the survivor is down, and others after the two other machines
// are given up. These machines then return, ready for a merge.
func (s *story) loseChanges(missed, later func()) {
	time.Sleep(replicationTime)
	survivor := s.machines[2]
	s.powerOff(survivor)
	missed()

	s.inflict(returns, s.machines[0])
	s.inflict(returns, s.machines[1])
	survivor.launch()
	time.Sleep(reactionTime)
	s.expectExit(exitPartial)
	later()

	s.machines[0].launch()
	s.machines[1].launch()
	time.Sleep(reactionTime)
}

// upload is a multipart upload with one part.
type upload struct {
	*story
	bucket, key string
	id, etag    *string
	version     *string // of the completed object
}

func (s *story) beginUpload(bucket, key string) *upload {
	begun := require.Value(s.s3.CreateMultipartUpload(s.t.Context(), &s3.CreateMultipartUploadInput{Bucket: &bucket, Key: &key}))(s.t)
	return &upload{story: s, bucket: bucket, key: key, id: begun.UploadId}
}

func (u *upload) sendPart(content bucketmodel.Content) {
	u.etag = require.Value(u.s3.UploadPart(u.t.Context(), &s3.UploadPartInput{
		Bucket: &u.bucket, Key: &u.key, UploadId: u.id, PartNumber: new(int32(1)), Body: bytes.NewReader(content.Bytes()),
	}))(u.t).ETag
}

func (u *upload) complete() {
	u.version = require.Value(u.tryToComplete())(u.t).VersionId
}

func (u *upload) tryToComplete() (*s3.CompleteMultipartUploadOutput, error) {
	return u.s3.CompleteMultipartUpload(u.t.Context(), &s3.CompleteMultipartUploadInput{
		Bucket: &u.bucket, Key: &u.key, UploadId: u.id,
		MultipartUpload: &types.CompletedMultipartUpload{Parts: []types.CompletedPart{{PartNumber: new(int32(1)), ETag: u.etag}}},
	})
}

func (u *upload) abort() {
	require.Value(u.s3.AbortMultipartUpload(u.t.Context(), &s3.AbortMultipartUploadInput{Bucket: &u.bucket, Key: &u.key, UploadId: u.id}))(u.t)
}

func (s *story) expectContent(bucket, key string, want bucketmodel.Content) {
	s.t.Helper()
	require.Value(bucketmodel.Client{S3: s.s3, Bucket: bucket}.Read(s.t.Context(), key, nil, want))(s.t)
}

// The store shows the upload as unfinished. The cleanup after it is aborted must not look like a deletion.
func TestAbortingAnUploadWhoseCompletionWasMissed(t *testing.T) {
	play(t, 3, func(s *story) {
		content := bucketmodel.Seeded{Seed: 1, Size: blockBytes}
		u := s.beginUpload(harness.Bucket, "completed")
		u.sendPart(content)

		s.loseChanges(u.complete, func() {
			u.abort()
			time.Sleep(16 * time.Minute) // the gateway's grace period for manifests
		})
		s.expectExit(0)
		s.expectContent(u.bucket, u.key, content)
	})
}

func TestUploadThatIsCompletedOnBothSides(t *testing.T) {
	play(t, 3, func(s *story) {
		require.Value(bucketmodel.Client{S3: s.s3, Bucket: versionedBucket}.Put(s.t.Context(), "twice", bucketmodel.Text("older")))(s.t)
		u := s.beginUpload(versionedBucket, "twice")
		latest := bucketmodel.Seeded{Seed: 2, Size: blockBytes}
		finishWith := func(content bucketmodel.Content) func() {
			return func() {
				u.sendPart(content)
				u.complete()
			}
		}

		s.loseChanges(finishWith(bucketmodel.Seeded{Seed: 1, Size: blockBytes}), finishWith(latest))
		r := s.runRecover()
		s.expectContent(u.bucket, u.key, latest)
		if !strings.Contains(r.output, "1 conflict (same-upload)") || r.exitCode != exitPartial {
			s.t.Errorf("got exit code %d, want %d and one conflict", r.exitCode, exitPartial)
		}
		s.expectExit(0, "--accept-loss")
	})
}

// The rule applies to the outdated object in the store, but not to its successor.
func TestExpiryWaitsForAMerge(t *testing.T) {
	play(t, 3, func(s *story) {
		ctx, bucket := s.t.Context(), bucketmodel.Client{S3: s.s3, Bucket: harness.Bucket}
		large := bucketmodel.Seeded{Size: 1000}
		for _, key := range []string{"logs/overwritten", "logs/expired"} {
			require.Value(bucket.Put(ctx, key, bucketmodel.Text("small")))(s.t)
		}

		s.loseChanges(func() { require.Value(bucket.Put(ctx, "logs/overwritten", large))(s.t) }, func() {
			require.Value(s.s3.PutBucketLifecycleConfiguration(ctx, &s3.PutBucketLifecycleConfigurationInput{
				Bucket: &bucket.Bucket, LifecycleConfiguration: &types.BucketLifecycleConfiguration{Rules: []types.LifecycleRule{{
					Status:     types.ExpirationStatusEnabled,
					Filter:     &types.LifecycleRuleFilter{And: &types.LifecycleRuleAndOperator{Prefix: new("logs/"), ObjectSizeLessThan: new(int64(100))}},
					Expiration: &types.LifecycleExpiration{Date: new(time.Now().UTC().Truncate(24 * time.Hour))},
				}}},
			}))(s.t)

			const reason = "a recovery is not complete"
			for _, repair := range []string{"lifecycle", "multipart-uploads", "versions"} {
				if output, exitCode := simcli.Run(s.c, "repair", repair, "--wait"); exitCode == 0 || exitCode == exitPartial || !strings.Contains(output, reason) {
					s.t.Errorf("repair %s: got exit code %d, want a refusal that names the recovery\n%s", repair, exitCode, output)
				}
			}

			simcli.Run(s.c, "worker", "set", "expiry-interval", "1h") // the worker list shows whether this took effect
			time.Sleep(80 * time.Minute)
			if output, _ := simcli.Run(s.c, "worker", "list", "--json"); !strings.Contains(output, reason) {
				s.t.Errorf("expected expiry to have skipped a scheduled run, got %s", output)
			}
		})
		s.expectExit(0)
		if output, exitCode := simcli.Run(s.c, "repair", "lifecycle", "--wait"); exitCode != 0 {
			s.t.Fatalf("applying the lifecycle rules: exit code %d\n%s", exitCode, output)
		}

		s.expectContent(bucket.Bucket, "logs/overwritten", large)
		if _, _, err := bucket.Get(ctx, "logs/expired", nil); bucketmodel.ErrorCode(err) != "NoSuchKey" {
			s.t.Errorf("reading an expired object after the merge: got %v, want NoSuchKey", err)
		}
	})
}

func (s *story) setTag(bucket, key, value string) {
	require.Value(s.s3.PutObjectTagging(s.t.Context(), &s3.PutObjectTaggingInput{
		Bucket: &bucket, Key: &key, Tagging: &types.Tagging{TagSet: []types.Tag{{Key: new("state"), Value: &value}}},
	}))(s.t)
}

func (s *story) expectTag(bucket, key, want string) {
	s.t.Helper()
	tags := require.Value(s.s3.GetObjectTagging(s.t.Context(), &s3.GetObjectTaggingInput{Bucket: &bucket, Key: &key}))(s.t).TagSet
	if len(tags) != 1 || *tags[0].Value != want {
		s.t.Errorf("%s: got %d tags, want one with the value %q", key, len(tags), want)
	}
}

func TestMissedLegalHoldAndTagsAreRestored(t *testing.T) {
	play(t, 3, func(s *story) {
		ctx, locked := s.t.Context(), bucketmodel.Client{S3: s.s3, Bucket: "locked"}
		require.Value(s.s3.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &locked.Bucket, ObjectLockEnabledForBucket: new(true)}))(s.t)
		id := new(require.Value(locked.Put(ctx, "k", bucketmodel.Text("first")))(s.t).ID)
		for _, key := range []string{"tagged", "retagged"} {
			require.Value(locked.Put(ctx, key, bucketmodel.Text("content")))(s.t)
		}
		for _, key := range []string{"unversioned", "tagged-since"} {
			require.Value(bucketmodel.Client{S3: s.s3, Bucket: harness.Bucket}.Put(ctx, key, bucketmodel.Text("content")))(s.t)
		}

		s.loseChanges(func() {
			require.Value(s.s3.PutObjectLegalHold(ctx, &s3.PutObjectLegalHoldInput{
				Bucket: &locked.Bucket, Key: new("k"), LegalHold: &types.ObjectLockLegalHold{Status: types.ObjectLockLegalHoldStatusOn},
			}))(s.t)
			s.setTag(locked.Bucket, "tagged", "missed")
			s.setTag(locked.Bucket, "retagged", "missed")
			s.setTag(harness.Bucket, "unversioned", "missed")
		}, func() {
			require.Value(locked.Put(ctx, "k", bucketmodel.Text("second")))(s.t)
			s.setTag(locked.Bucket, "retagged", "latest")
			s.setTag(harness.Bucket, "tagged-since", "latest")
		})
		s.expectExit(0)

		s.expectTag(locked.Bucket, "tagged", "missed")
		s.expectTag(locked.Bucket, "retagged", "latest")
		s.expectTag(harness.Bucket, "unversioned", "missed")
		s.expectTag(harness.Bucket, "tagged-since", "latest")
		hold := require.Value(s.s3.GetObjectLegalHold(ctx, &s3.GetObjectLegalHoldInput{Bucket: &locked.Bucket, Key: new("k"), VersionId: id}))(s.t)
		if hold.LegalHold.Status != types.ObjectLockLegalHoldStatusOn {
			s.t.Errorf("got the legal hold %q, want it on", hold.LegalHold.Status)
		}
	})
}

// Without versioning, tags have no timestamps. With it, writing the current tags again keeps theirs.
func TestTagsOfUnknownOrderAreListed(t *testing.T) {
	for _, bucket := range []string{harness.Bucket, versionedBucket} {
		t.Run(bucket, func(t *testing.T) {
			play(t, 3, func(s *story) {
				require.Value(bucketmodel.Client{S3: s.s3, Bucket: bucket}.Put(s.t.Context(), "retagged", bucketmodel.Text("content")))(s.t)
				s.setTag(bucket, "retagged", "keep")

				tag := func(value string) func() { return func() { s.setTag(bucket, "retagged", value) } }
				s.loseChanges(tag("trash"), tag("keep"))
				id := s.expectConflict(bucket, "retagged", adminv2.ConflictAttributes)
				s.expectTag(bucket, "retagged", "keep")
				s.expectExit(0, "--select", id)
				s.expectTag(bucket, "retagged", "trash")
			})
		})
	}
}
