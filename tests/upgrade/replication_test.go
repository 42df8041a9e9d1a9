package upgrade

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/features"
	"hangar.example/hangar.git/tests/harness"
)

// An encrypted store of the previous release may replicate to a target without encryption.
func TestUpgradeStopsNoReplication(t *testing.T) {
	t.Parallel()
	ctx, current := harness.Context(t), harness.Bin(t, "hangar")
	rootKey := filepath.Join(t.TempDir(), "seal.key")
	harness.Command(t, nil, current, "seal", "key", "new", rootKey)
	s := startRelease(t, filepath.Join(released(t, previous), "hangar"), t.TempDir(), "HANGAR_SEAL_KEY_FILE="+rootKey, "HANGAR_DEFAULT_BUCKET="+harness.Bucket)
	target := harness.Start(t)

	var bucket adminv2.BucketInfo
	s.AdminCall(http.MethodGet, "/v2/GetBucketInfo?globalAlias="+harness.Bucket, nil, &bucket)
	s.AdminCall(http.MethodPost, "/v2/SetReplicationTarget?bucketId="+string(bucket.ID), adminv2.ReplicationTargetChange{
		URL: target.S3 + "/" + harness.Bucket, AccessKeyID: harness.AccessKey, SecretAccessKey: harness.SecretKey, Rule: &adminv2.ReplicationChoice{},
	}, nil)

	s.Binary = current
	s.Stop()
	s.Restart()
	s.Process.AwaitReady()
	require.Value(harness.SDK(s.S3).PutObject(ctx, &s3.PutObjectInput{Bucket: new(harness.Bucket), Key: new("later"), Body: strings.NewReader("content")}))(t)
	require.Eventually(t, "the object is replicated", func() error {
		return features.CheckObject(ctx, harness.SDK(target.S3), harness.Bucket, "later", []byte("content"))
	})
	if out := s.Hangar("replicate", "status", harness.Bucket); !strings.Contains(out, "--accept-plaintext=false") {
		t.Errorf("the status does not say how to forbid plaintext copies:\n%s", out)
	}
}
