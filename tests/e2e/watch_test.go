package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/notification"

	"hangar.example/hangar.git/tests/harness"
)

// TestWatch checks that minio-go's ListenBucketNotification, which mc watch uses, receives the
// matching events.
func TestWatch(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	bucket := newBucket(t, s)
	ctx := harness.Context(t)
	c, err := minio.New(strings.TrimPrefix(s.S3, "http://"), &minio.Options{Creds: credentials.NewStaticV4(harness.AccessKey, harness.SecretKey, "")})
	if err != nil {
		t.Fatal(err)
	}

	write := func(key string) {
		t.Helper()
		if _, err := c.PutObject(ctx, bucket, key, strings.NewReader("text"), 4, minio.PutObjectOptions{}); err != nil {
			t.Fatal(err)
		}
	}

	events := c.ListenBucketNotification(ctx, bucket, "in/", ".txt", []string{"s3:ObjectRemoved:*", "s3:ObjectCreated:*"})
	for connected := false; !connected; {
		write("in/first.txt")
		select {
		case <-events:
			connected = true
		case <-time.After(100 * time.Millisecond): // not connected yet: write again
		}
	}

	write("in/a b.txt")
	write("out/a.txt")
	write("in/a.jpg")
	if err := c.RemoveObject(ctx, bucket, "in/a b.txt", minio.RemoveObjectOptions{}); err != nil {
		t.Fatal(err)
	}

	var heard []notification.Event
	for len(heard) < 2 {
		info := <-events
		if info.Err != nil {
			t.Fatal(info.Err)
		}
		for _, e := range info.Records {
			if e.S3.Object.Key != "in/first.txt" {
				heard = append(heard, e)
			}
		}
	}

	made, gone := heard[0], heard[1]
	if made.EventName != "s3:ObjectCreated:Put" || made.S3.Object.Key != "in/a b.txt" || made.S3.Object.Size != 4 || made.S3.Bucket.Name != bucket || made.UserIdentity.PrincipalID != harness.AccessKey ||
		gone.EventName != "s3:ObjectRemoved:Delete" || gone.S3.Object.Key != made.S3.Object.Key {
		t.Errorf("heard %+v", heard)
	}
}
