package stories

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

// Object sizes.
const (
	inline     = 100
	oneBlock   = 50_000
	manyBlocks = 2 << 20
)

// clientTimeout is the usual timeout of S3 clients.
const clientTimeout = time.Minute

func (c *cluster) put(client *s3.Client, key string, size int) error {
	ctx, cancel := context.WithTimeout(c.t.Context(), clientTimeout)
	defer cancel()
	_, err := c.model.Write(ctx, client, key, bucketmodel.Seeded{Seed: c.seeds.Add(1), Size: size})
	return err
}

func (c *cluster) putAndRead(client *s3.Client, key string, size int) error {
	if err := c.put(client, key, size); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(c.t.Context(), clientTimeout)
	defer cancel()
	return c.model.CheckObject(ctx, client, key)
}

func objectKey(number int) string { return fmt.Sprint("object-", number) }

// fill stores the objects numbered from zero. Every other one is inline.
func (c *cluster) fill(count int) {
	c.t.Helper()
	client := c.S3(0)
	for i := range count {
		require.NoError(c.t, c.put(client, objectKey(i), inline+i%2*oneBlock))
	}
}

// changeControlState creates a bucket, and deletes an access key.
func (c *cluster) changeControlState(key accessKey) {
	c.t.Helper()
	const bucket = "later"
	require.Value(c.S3(0).CreateBucket(c.t.Context(), &s3.CreateBucketInput{Bucket: new(bucket)}))(c.t)
	c.buckets = append(c.buckets, bucket)

	require.NoError(c.t, c.Admin("DeleteKey?id="+key.AccessKeyID, nil, nil))
	c.revoked = c.S3(0, func(o *s3.Options) {
		o.Credentials = credentials.NewStaticCredentialsProvider(key.AccessKeyID, key.SecretAccessKey, "")
	})
}

type accessKey struct{ AccessKeyID, SecretAccessKey string }

func (c *cluster) createKey() (key accessKey) {
	c.t.Helper()
	require.NoError(c.t, c.Admin("CreateKey", map[string]string{"name": "short-lived"}, &key))
	return key
}

// verify ends the story unless the cluster reflects all acknowledged changes.
func (c *cluster) verify() {
	c.t.Helper()
	ctx := c.t.Context()
	for i := range c.Gateways {
		client := c.S3(i)
		require.NoError(c.t, c.model.CheckObjects(ctx, client))
		require.NoError(c.t, c.model.CheckListing(ctx, client))

		listed := require.Value(client.ListBuckets(ctx, nil))(c.t).Buckets
		for _, name := range c.buckets {
			if !slices.ContainsFunc(listed, func(b types.Bucket) bool { return *b.Name == name }) {
				c.t.Fatalf("the bucket %s is not listed", name)
			}
		}
	}

	if c.revoked != nil {
		if _, err := c.revoked.ListBuckets(ctx, nil); bucketmodel.ErrorCode(err) != "InvalidAccessKeyId" {
			c.t.Fatalf("a request with the deleted key: got %v, want InvalidAccessKeyId", err)
		}
	}
}

// writer describes a client that stores new objects and reads them back.
type writer struct {
	size  int
	pause time.Duration
}

// startWriters runs each writer at each gateway. Every request must succeed at its first attempt.
func (c *cluster) startWriters(writers ...writer) (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var all sync.WaitGroup
	for gateway := range c.Gateways {
		client := c.S3(gateway)
		for _, w := range writers {
			all.Go(func() {
				for i := 0; ctx.Err() == nil; i++ {
					key := fmt.Sprintf("%d/%d/%d", gateway, w.size, i)
					if err := c.putAndRead(client, key, w.size); err != nil {
						c.t.Errorf("writing and reading %s: %v", key, err)
						return
					}
					time.Sleep(w.pause)
				}
			})
		}
	}

	return func() {
		cancel()
		all.Wait()
		c.Logf("the writers stop; there are %d objects", len(c.model.Current()))
	}
}
