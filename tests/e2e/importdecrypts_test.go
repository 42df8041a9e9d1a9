package e2e

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestImportReportsDecryptedObjects copies small, large and multipart objects from an encrypted store
// into an unencrypted store, and into another encrypted store.
func TestImportReportsDecryptedObjects(t *testing.T) {
	t.Parallel()
	key := filepath.Join(t.TempDir(), "seal.key")
	harness.Command(t, nil, harness.Bin(t, "hangar"), "seal", "key", "new", key)
	source := harness.Start(t, "HANGAR_SEAL_KEY_FILE="+key)
	ctx, c, bucket := t.Context(), harness.SDK(source.S3), newBucket(t, source)
	for name, size := range map[string]int{"small": 100, "large": 3 << 20} {
		_, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &name, Body: bytes.NewReader(make([]byte, size))})
		require.NoError(t, err)
	}
	upload, err := c.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: &bucket, Key: aws.String("parts")})
	require.NoError(t, err)
	part, err := c.UploadPart(ctx, &s3.UploadPartInput{Bucket: &bucket, Key: upload.Key, UploadId: upload.UploadId, PartNumber: aws.Int32(1), Body: strings.NewReader("part")})
	require.NoError(t, err)
	_, err = c.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{Bucket: &bucket, Key: upload.Key, UploadId: upload.UploadId,
		MultipartUpload: &types.CompletedMultipartUpload{Parts: []types.CompletedPart{{ETag: part.ETag, PartNumber: aws.Int32(1)}}}})
	require.NoError(t, err)

	const warning = "without the encryption that the source had: "
	plain := harness.Start(t)
	sealed := harness.Start(t, "HANGAR_SEAL_KEY_FILE="+key)
	if got := moveFrom(t, source.S3, plain, 6, bucket, "--s3", plain.S3); got != (moved{Objects: 3, Failed: 3}) {
		t.Errorf("into a store without a key, unasked: got %+v, want nothing copied", got)
	}
	if out := hangarOn(t, plain, 0, "import", source.S3, bucket, "--s3", plain.S3, "--accept-plaintext"); !strings.Contains(out, warning+"3 objects") {
		t.Errorf("into a store without a key:\n%s", out)
	}
	if out := hangarOn(t, sealed, 0, "import", source.S3, bucket, "--s3", sealed.S3); strings.Contains(out, warning) {
		t.Errorf("into a store with a key:\n%s", out)
	}
}
