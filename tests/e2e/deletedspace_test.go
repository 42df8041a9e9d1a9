package e2e

import (
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

func TestStatsShowDeletedDataThatIsNotFreedYet(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	ctx, client := harness.Context(t), harness.SDK(s.S3)
	require.NoError(t, put(ctx, client, "video", content(1, 2<<20)))
	require.Value(client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: aws.String(harness.Bucket), Key: aws.String("video")}))(t)

	require.Until(t, "hangar stats shows the deleted data", func() bool {
		return strings.Contains(s.Hangar("stats"), "Deleted data to be freed")
	})
}
