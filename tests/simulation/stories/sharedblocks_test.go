package stories

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcluster"
	"hangar.example/hangar.git/tests/internal/simnet"
)

// partCopy is a multipart upload with one part, which is a copy of a whole object.
type partCopy struct {
	bucketmodel.Client
	source  string
	content bucketmodel.Seeded
	upload  *s3.CreateMultipartUploadOutput
	part    *types.CopyPartResult // nil until the part is acknowledged
}

// newPartCopy stores a source with its own blocks, and creates the upload. The source is one part
// with a CRC32, so only a copy with another algorithm reads it.
func (c *cluster) newPartCopy(algorithm types.ChecksumAlgorithm, size int) *partCopy {
	ctx, seed := c.t.Context(), c.seeds.Add(1)
	p := &partCopy{Client: c.model.Via(c.S3(0)), source: fmt.Sprint("source-", seed), content: bucketmodel.Seeded{Seed: seed, Size: size}}
	source := require.Value(p.S3.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: &p.Bucket, Key: &p.source, ChecksumAlgorithm: withoutRead}))(c.t)
	part := require.Value(p.S3.UploadPart(ctx, &s3.UploadPartInput{
		Bucket: &p.Bucket, Key: &p.source, UploadId: source.UploadId, PartNumber: new(int32(1)),
		Body: bytes.NewReader(p.content.Bytes()), ChecksumAlgorithm: withoutRead,
	}))(c.t)
	p.complete(c.t, source, part.ETag, part.ChecksumCRC32)

	in := &s3.CreateMultipartUploadInput{Bucket: &p.Bucket, Key: new(fmt.Sprint("copy-", seed)), ChecksumAlgorithm: algorithm}
	p.upload = require.Value(p.S3.CreateMultipartUpload(ctx, in))(c.t)
	return p
}

// The checksum algorithms for newPartCopy.
const withoutRead, withRead types.ChecksumAlgorithm = types.ChecksumAlgorithmCrc32, ""

func (p *partCopy) copyPart(ctx context.Context) error {
	out, err := p.S3.UploadPartCopy(ctx, &s3.UploadPartCopyInput{
		Bucket: &p.Bucket, Key: p.upload.Key, UploadId: p.upload.UploadId, PartNumber: new(int32(1)), CopySource: new(p.Bucket + "/" + p.source),
	})
	if err == nil {
		p.part = out.CopyPartResult
	}
	return err
}

// complete completes an upload that has one part.
func (p *partCopy) complete(t testing.TB, upload *s3.CreateMultipartUploadOutput, etag, crc32 *string) {
	t.Helper()
	parts := []types.CompletedPart{{PartNumber: new(int32(1)), ETag: etag, ChecksumCRC32: crc32}}
	require.Value(p.S3.CompleteMultipartUpload(t.Context(), &s3.CompleteMultipartUploadInput{
		Bucket: &p.Bucket, Key: upload.Key, UploadId: upload.UploadId, MultipartUpload: &types.CompletedMultipartUpload{Parts: parts},
	}))(t)
}

func (p *partCopy) completeAndRead(t *testing.T) {
	t.Helper()
	p.complete(t, p.upload, p.part.ETag, p.part.ChecksumCRC32)
	require.Value(p.Read(t.Context(), *p.upload.Key, nil, p.content))(t)
}

func (c *cluster) awaitBlockMetric(name string, want int) {
	c.t.Helper()
	require.Eventually(c.t, name, func() error {
		got := int(c.sum("hangar_blocks_"+name, c.Blocks...))
		return require.That(got == want, "got %d, want %d", got, want)
	}, require.Every(5*time.Second))
}

// Each source is deleted at another moment of its copy. The copying gateway is slow and the grace period
// short, so the garbage collection also falls before, between and after the steps of the copies.
func TestSharedBlocksOutliveTheirSource(t *testing.T) {
	options := simcluster.Options{Gateways: 2, Env: []string{"HANGAR_BLOCKS_GC_GRACE=1s", "HANGAR_BLOCKS_GC_UNSAFE=true"}}
	play(t, options, func(t *testing.T, c *cluster) {
		var copies []*partCopy
		for range 16 {
			copies = append(copies, c.newPartCopy(withRead, oneBlock), c.newPartCopy(withoutRead, oneBlock))
		}
		time.Sleep(2 * time.Second) // the grace period of the uploads

		heal := c.Net.Inject(simnet.Fault{From: simcluster.IPs(c.Gateways[0]), To: simcluster.IPs(c.NATS), Delay: 3 * time.Second})
		var all sync.WaitGroup
		for i, p := range copies {
			all.Go(func() {
				time.Sleep(100 * time.Millisecond)
				err := p.copyPart(t.Context())
				c.Logf("copy of %s: %v", p.source, err)
				if err != nil && bucketmodel.ErrorCode(err) != "NoSuchKey" {
					t.Errorf("copy of %s: got %v, want success or NoSuchKey", p.source, err)
				}
			})
			all.Go(func() {
				time.Sleep(time.Duration(i/2) * 250 * time.Millisecond)
				if _, err := c.model.Via(c.S3(1)).Delete(t.Context(), p.source); err != nil {
					t.Errorf("deleting %s: %v", p.source, err)
				}
			})
		}
		all.Wait()
		heal()

		acknowledged := slices.DeleteFunc(slices.Clone(copies), func(p *partCopy) bool { return p.part == nil })
		// The first two sources were deleted before their copies began.
		if n := len(acknowledged); n == 0 || n >= len(copies)-2 {
			t.Fatalf("%d of %d copies succeeded, want the garbage collection to overtake some but not all", n, len(copies))
		}
		c.awaitBlockMetric("gc_queue_length", 0)
		c.Crash(c.Blocks...)
		start(c.Blocks...)
		c.AwaitHealthy()

		for _, p := range acknowledged {
			p.completeAndRead(t)
			require.Value(p.Delete(t.Context(), *p.upload.Key))(t)
		}
		c.awaitBlockMetric("stored_blocks", 0)
	})
}

// A range is refused if its block is corrupt anywhere, and so is every copy of a block that is lost.
func TestLostBlocksAreNeitherReadNorShared(t *testing.T) {
	play(t, simcluster.Options{}, func(t *testing.T, c *cluster) {
		p := c.newPartCopy(withoutRead, 1<<20)
		c.awaitBlockMetric("stored_blocks", len(c.Blocks))
		before := c.sum("hangar_blocks_gets_total", c.Blocks...)
		require.NoError(t, p.copyPart(t.Context()))
		if got := c.sum("hangar_blocks_gets_total", c.Blocks...) - before; got != 0 {
			t.Errorf("the copy has read %v blocks, want none", got)
		}

		for _, n := range c.Blocks {
			n.Corrupt(simcluster.Segments)
		}
		_, err := p.S3.GetObject(t.Context(), &s3.GetObjectInput{Bucket: &p.Bucket, Key: &p.source, Range: new("bytes=100-199")})
		if bucketmodel.ErrorCode(err) != "InternalError" {
			t.Errorf("a range: got %v, want InternalError", err)
		}

		c.Crash(c.Blocks...)
		start(c.Blocks...)
		c.await("the copy is refused for its lost block", func() error {
			err := p.copyPart(t.Context())
			if err == nil {
				t.Fatal("the copy of a lost block was acknowledged")
			}
			return require.That(bucketmodel.ErrorCode(err) == "InternalError", "got %v", err)
		})
	})
}
