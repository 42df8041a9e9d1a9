package e2e

import (
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
)

func TestRestoreReplacesAnEmptyBucketOfMinIODefaultBuckets(t *testing.T) {
	t.Parallel()
	start := func() *minioVolume {
		v := newMinIOVolume(t, "d1", "MINIO_DEFAULT_BUCKETS=photos")
		v.awaitLog(v.startHangar(), "Hangar is ready")
		return v
	}

	original, location := start(), t.TempDir()
	original.put("photos", "a", "content")
	original.hangar(0, "", "backup", location, "--new")

	spare := start()
	spare.hangar(0, "replaced by the backup's bucket", "restore", location)
	require.Value(spare.root.HeadObject(spare.ctx, &s3.HeadObjectInput{Bucket: new("photos"), Key: new("a")}))(t)
}
