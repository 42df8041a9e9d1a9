package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestManyObjectsAtOnce uploads many small objects as one tar archive, like MinIO's snowball
// clients.
func TestManyObjectsAtOnce(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	ctx, bucket := harness.Context(t), newBucket(t, s)
	at, err := url.Parse(s.S3)
	require.NoError(t, err)

	c, err := minio.New(at.Host, &minio.Options{Creds: credentials.NewStaticV4(harness.AccessKey, harness.SecretKey, "")})
	require.NoError(t, err)
	const count = 300
	for _, compress := range []bool{false, true} {
		prefix := fmt.Sprintf("compressed %t/", compress)
		all := make(chan minio.SnowballObject, count)
		for i := range count {
			all <- minio.SnowballObject{Key: fmt.Sprint(prefix, i), Size: 3, ModTime: time.Now(), Content: strings.NewReader("abc"), Headers: http.Header{"Content-Type": {"text/x"}}}
		}

		close(all)
		require.NoError(t, c.PutObjectsSnowball(ctx, bucket, minio.SnowballOptions{InMemory: true, Compress: compress}, all))
		found := 0
		for o := range c.ListObjects(ctx, bucket, minio.ListObjectsOptions{Prefix: prefix, Recursive: true}) {
			found++
			if o.Err != nil || o.Size != 3 {
				t.Errorf("got %+v, want an object of 3 bytes", o)
			}
		}

		if info, err := c.StatObject(ctx, bucket, prefix+"7", minio.StatObjectOptions{}); found != count || err != nil || info.ContentType != "text/x" {
			t.Errorf("%s has %d objects; one is %+v, %v", prefix, found, info, err)
		}
	}
}
