package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestUploadsToLockedBuckets checks that Object Lock buckets accept a signed payload hash in place
// of Content-MD5 or a checksum, because some clients send neither.
func TestUploadsToLockedBuckets(t *testing.T) {
	t.Parallel()
	t.Run("minio-py", func(t *testing.T) { runPython(t, "minio", "locks") })
	t.Run("s3cmd", func(t *testing.T) {
		s, home := sharedServer(t), t.TempDir()
		bucket, c := newBucket(t, s)+"-locked", harness.SDK(s.S3)
		_, err := c.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &bucket, ObjectLockEnabledForBucket: aws.Bool(true)})
		require.NoError(t, err)
		_, err = c.PutObjectLockConfiguration(t.Context(), &s3.PutObjectLockConfigurationInput{Bucket: &bucket, ObjectLockConfiguration: &types.ObjectLockConfiguration{
			ObjectLockEnabled: "Enabled", Rule: &types.ObjectLockRule{DefaultRetention: &types.DefaultRetention{Mode: "GOVERNANCE", Days: aws.Int32(1)}},
		}})
		require.NoError(t, err)

		cfg := filepath.Join(home, "s3cfg")
		file := filepath.Join(home, "file")
		host := strings.TrimPrefix(s.S3, "http://")
		writeFile(t, cfg, fmt.Appendf(nil, "[default]\naccess_key = %s\nsecret_key = %s\nhost_base = %s\nhost_bucket = %[3]s\nuse_https = False\n", harness.AccessKey, harness.SecretKey, host))
		writeFile(t, file, make([]byte, 11<<20))

		for key, args := range map[string][]string{"whole": {"--disable-multipart"}, "parts": {"--multipart-chunk-size-mb=5"}} {
			harness.Command(t, harness.ClientEnv(home, s.S3), "s3cmd", append([]string{"-c", cfg, "put", file, "s3://" + bucket + "/" + key}, args...)...)
			o, err := c.HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: &bucket, Key: &key})
			require.NoError(t, err)
			if o.ObjectLockMode != types.ObjectLockModeGovernance || *o.ContentLength != 11<<20 {
				t.Errorf("%s: %d bytes, kept by %q", key, *o.ContentLength, o.ObjectLockMode)
			}
		}
	})
}
