package upgrade

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
)

const versionedBucket = "versioned"

// fillVersions stores data that the first release lacks: a policy, and versions with tags and locks
// below a delete marker. One version is deleted permanently.
func (s *store) fillVersions(ctx context.Context) {
	c, bucket, key := s.client(), new(versionedBucket), new("report")
	require.Value(c.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: bucket, ObjectLockEnabledForBucket: new(true)}))(s.t)
	require.Value(c.PutBucketPolicy(ctx, &s3.PutBucketPolicyInput{Bucket: bucket, Policy: new(`{"Version": "2012-10-17", "Statement": [
		{"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::versioned/closed/*"}]}`)}))(s.t)

	var last *string
	for i, in := range []s3.PutObjectInput{
		{Tagging: new("stage=draft")},
		{ObjectLockLegalHoldStatus: types.ObjectLockLegalHoldStatusOn},
		{ObjectLockMode: types.ObjectLockModeCompliance, ObjectLockRetainUntilDate: new(time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC))},
		{},
	} {
		in.Bucket, in.Key = bucket, key
		in.ChecksumAlgorithm = types.ChecksumAlgorithmCrc32 // release 0.2 requires one with a lock
		in.Body = bytes.NewReader(body(i, 100+i*20_000))
		last = require.Value(c.PutObject(ctx, &in))(s.t).VersionId
	}

	require.Value(c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: bucket, Key: key, VersionId: last}))(s.t)
	require.Value(c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: bucket, Key: key}))(s.t)
}

// describeVersions adds the order, content, tags and locks of the versions that fillVersions stores.
func (s *store) describeVersions(ctx context.Context, f facts) {
	c, bucket := s.client(), new(versionedBucket)
	page := require.Value(c.ListObjectVersions(ctx, &s3.ListObjectVersionsInput{Bucket: bucket}))(s.t)
	for _, m := range page.DeleteMarkers {
		f.add(s.t, "delete marker "+*m.VersionId, []any{m.Key, m.IsLatest, m.LastModified})
	}

	for i, v := range page.Versions {
		tags := require.Value(c.GetObjectTagging(ctx, &s3.GetObjectTaggingInput{Bucket: bucket, Key: v.Key, VersionId: v.VersionId}))(s.t)
		out := require.Value(c.GetObject(ctx, &s3.GetObjectInput{Bucket: bucket, Key: v.Key, VersionId: v.VersionId}))(s.t)
		content := require.Value(io.ReadAll(out.Body))(s.t)
		require.NoError(s.t, out.Body.Close())

		f.add(s.t, "version "+*v.VersionId, []any{
			i, v.Key, v.IsLatest, v.LastModified, fmt.Sprintf("%x", sha256.Sum256(content)), tags.TagSet,
			out.ObjectLockLegalHoldStatus, out.ObjectLockMode, out.ObjectLockRetainUntilDate,
		})
	}
}
