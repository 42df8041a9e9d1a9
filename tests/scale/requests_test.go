package scale

import (
	"bytes"
	"crypto/rand"
	"io"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

func (c *cluster) putObject(key string, size int) {
	c.putContent(key, c.randomContent(size))
}

func (c *cluster) randomContent(size int) []byte {
	content := make([]byte, size)
	require.Value(rand.Read(content))(c.t)
	return content
}

func (c *cluster) putContent(key string, content []byte) {
	c.sizes[key] = len(content)
	require.Value(c.s3.PutObject(c.ctx, &s3.PutObjectInput{Bucket: new(harness.Bucket), Key: &key, Body: bytes.NewReader(content)}))(c.t)
}

func (c *cluster) getObject(key string) {
	out := require.Value(c.s3.GetObject(c.ctx, &s3.GetObjectInput{Bucket: new(harness.Bucket), Key: &key}))(c.t)
	defer out.Body.Close()
	require.Value(io.Copy(io.Discard, out.Body))(c.t)
}

func (c *cluster) headObject(key string) {
	require.Value(c.s3.HeadObject(c.ctx, &s3.HeadObjectInput{Bucket: new(harness.Bucket), Key: &key}))(c.t)
}

func (c *cluster) deleteObject(key string) {
	delete(c.sizes, key)
	require.Value(c.s3.DeleteObject(c.ctx, &s3.DeleteObjectInput{Bucket: new(harness.Bucket), Key: &key}))(c.t)
}

// liveBlocks counts the blocks of the existing objects.
func (c *cluster) liveBlocks() (blocks int64) {
	const blockBytes = 1 << 20
	for _, size := range c.sizes {
		if size > inline {
			blocks += int64((size + blockBytes - 1) / blockBytes)
		}
	}
	return blocks
}

// listPage lists the first keys with a prefix, which must fill the page.
func (c *cluster) listPage(prefix string, keys int32) {
	in := &s3.ListObjectsV2Input{Bucket: new(harness.Bucket), Prefix: &prefix, MaxKeys: &keys}
	if out := require.Value(c.s3.ListObjectsV2(c.ctx, in))(c.t); len(out.Contents) != int(keys) {
		c.t.Fatalf("listed %d keys, want %d", len(out.Contents), keys)
	}
}
