package stores

import (
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// ignoresCase imitates MinIO on a case-insensitive file system.
func ignoresCase(x *exchange, next func() reply) reply {
	x.key = strings.ToLower(x.key)
	return next()
}

func TestReplicationRefusesACaseInsensitiveTarget(t *testing.T) {
	t.Parallel()
	server := harness.Start(t)
	c := harness.SDK(server.S3)
	from, to := makeBucket(t, c, "original", false, false), makeBucket(t, c, "copy", false, false)
	put(t, c, from, "Photo.jpg", []byte("first"))
	put(t, c, from, "photo.jpg", []byte("second"))

	s := &store{url: standIn(t, server.S3, ignoresCase), key: aws.Credentials{AccessKeyID: harness.AccessKey, SecretAccessKey: harness.SecretKey}}
	out, err := s.try(t, server, s.url, "replicate", "add", from, s.url+"/"+to)
	if err == nil || !strings.Contains(out+err.Error(), "ignores upper and lower case") {
		t.Errorf("got %s, %v; want a refusal", out, err)
	}

	listing := require.Value(c.ListObjectsV2(t.Context(), &s3.ListObjectsV2Input{Bucket: &to}))(t)
	if len(listing.Contents) > 0 {
		t.Errorf("the target has the object %s", *listing.Contents[0].Key)
	}
}
