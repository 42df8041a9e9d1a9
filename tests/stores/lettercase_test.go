package stores

import (
	"net/http"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// ignoresCase imitates MinIO on a case-insensitive file system, which was observed on NTFS.
func ignoresCase(x *exchange, next func() reply) reply {
	x.key = strings.ToLower(x.key)
	return next()
}

func TestNoCopyOverwritesAnotherAtACaseInsensitiveTarget(t *testing.T) {
	t.Parallel()
	server := harness.Start(t)
	c := harness.SDK(server.S3)
	from, to := makeBucket(t, c, "original", false, false), makeBucket(t, c, "copy", false, false)
	put(t, c, from, "Photo.jpg", []byte("another photo"))
	want := put(t, c, from, "photo.jpg", []byte("photo"))

	s := &store{url: standIn(t, server.S3, ignoresCase), key: aws.Credentials{AccessKeyID: harness.AccessKey, SecretAccessKey: harness.SecretKey}}
	if out := s.run(t, server, "replicate", "add", from, s.url+"/"+to); !strings.Contains(out, "upper-case letters are not copied") {
		t.Errorf("the command does not warn:\n%s", out)
	}

	if status := awaitReplication(t, server, from); status.State != "incomplete" {
		t.Errorf("the target is %s, want incomplete", status.State)
	}
	if got := *head(t, c, to, "photo.jpg").ContentLength; got != int64(len(want)) {
		t.Errorf("the copy of photo.jpg has %d bytes, want %d", got, len(want))
	}
}

func TestAFullTargetGetsTheDeletionOfAnUpperCaseKey(t *testing.T) {
	t.Parallel()
	server := harness.Start(t)
	c := harness.SDK(server.S3)
	bucket := makeBucket(t, c, "copy", false, false)
	put(t, c, bucket, "Photo.jpg", nil)

	url := standIn(t, server.S3, func(x *exchange, next func() reply) reply {
		if x.uploads() {
			return refuse(http.StatusBadRequest, "XMinioAdminBucketQuotaExceeded", "Bucket quota exceeded")
		}
		return next()
	})
	s := &store{key: aws.Credentials{AccessKeyID: harness.AccessKey, SecretAccessKey: harness.SecretKey}}
	release := require.Value(s.open(t, url, bucket).Reserve(t.Context(), "Photo.jpg"))(t)
	release()
}
