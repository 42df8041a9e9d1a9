package e2e

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// miniosKey is MinIO's encryption key in these tests.
var miniosKey = "my-key:" + base64.StdEncoding.EncodeToString(bytes.Repeat([]byte("k"), 32))

// TestImportDrives imports from drives that the real MinIO has written, with MinIO stopped and some
// drives lost.
func TestImportDrives(t *testing.T) {
	program, err := exec.LookPath("minio")
	if err != nil {
		t.Skip("MinIO's server is not installed: run `make clients`")
	}
	t.Setenv("MINIO_KMS_SECRET_KEY", miniosKey)
	for _, c := range []struct {
		drives int
		lost   []int
	}{{drives: 1}, {4, []int{1, 3}}, {12, []int{2, 3, 7, 12}}} {
		t.Run(fmt.Sprint(c.drives), func(t *testing.T) { importDrives(t, program, c.drives, c.lost) })
	}
}

func importDrives(t *testing.T, program string, drives int, lost []int) {
	ctx, dir, to := harness.Context(t), t.TempDir(), sharedServer(t)
	from := dir + "/disk1"
	if drives > 1 {
		from = fmt.Sprintf("%s/disk{1...%d}", dir, drives)
	}
	p, c := startMinIO(ctx, t, program, from)
	id := fmt.Sprintf("%d-%s", drives, strings.ToLower(rand.Text()))
	plain, locked, torn := "plain-"+id, "locked-"+id, "torn-"+id
	fillMinIO(ctx, t, c, plain, locked)
	fillTorn(ctx, t, c, torn)
	want := states(ctx, t, c, plain) + states(ctx, t, c, locked)
	p.Stop()
	for _, n := range lost {
		require.NoError(t, os.RemoveAll(fmt.Sprintf("%s/disk%d", dir, n)))
	}

	copyAll := func(exit int, why string) (all []moved) {
		t.Helper()
		out := hangarOn(t, to, exit, "import", from, plain, locked, "--s3", to.S3, "--json", "--accept-plaintext")
		out, _, _ = strings.Cut(out, "\nhangar: ")
		if err := json.Unmarshal([]byte(out), &all); err != nil || len(all) != 2 || !strings.Contains(out, why) {
			t.Fatalf("%s: %v", out, err)
		}
		return all
	}
	// If one object is too corrupt for erasure coding to repair, all other objects are still
	// imported.
	spoil(t, dir, plain)
	if all := copyAll(6, "a block is corrupt"); all[0].Failed != 1 || all[1].Failed != 0 {
		t.Errorf("with one object damaged: %+v", all)
	}
	spoil(t, dir, plain)
	if all := copyAll(0, ""); all[0].Copied != 1 || all[0].AlreadyThere+1 != all[0].Objects || all[1].Copied != 0 {
		t.Errorf("once it is mended: %+v", all)
	}
	for _, bucket := range []string{plain, locked} {
		hangarOn(t, to, 0, "bucket", "allow", bucket, harness.AccessKey, "--read", "--write", "--owner")
	}
	now := harness.SDK(to.S3)
	if got := states(ctx, t, now, plain) + states(ctx, t, now, locked); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if out := hangarOn(t, to, 0, "bucket", "info", plain); !strings.Contains(out, "x=y") {
		t.Errorf("the tags of the bucket are missing:\n%s", out)
	}

	// A permanently lost old version must not block the newer versions.
	spoil(t, dir, torn)
	for _, want := range []moved{{Objects: 3, Copied: 2, Failed: 1}, {Objects: 3, AlreadyThere: 2, Failed: 1}} {
		if got := moveFrom(t, from, to, 6, torn, "--s3", to.S3); got != want {
			t.Errorf("with an old version lost: %+v, want %+v", got, want)
		}
	}
}

func startMinIO(ctx context.Context, t *testing.T, program, drives string) (*harness.Process, *s3.Client) {
	addr := harness.FreeAddr(t)
	p := harness.Run(t, []string{
		"HOME=" + t.TempDir(), "MINIO_ROOT_USER=minioadmin", "MINIO_ROOT_PASSWORD=minioadmin", "MINIO_REGION=" + harness.Region,
		"MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_CI_CD=1", "MINIO_COMPRESSION_ENABLE=on", "MINIO_COMPRESSION_EXTENSIONS=.txt", "MINIO_COMPRESSION_ALLOW_ENCRYPTION=on",
	}, program, "server", drives, "--address", addr)
	p.AwaitHealthy("http://" + addr + "/minio/health/cluster")
	c := harness.SDKWithKey("http://"+addr, "minioadmin", "minioadmin")
	for ctx.Err() == nil { // MinIO reports healthy before it serves S3
		if _, err := c.ListBuckets(ctx, &s3.ListBucketsInput{}); err == nil {
			return p, c
		}
	}
	t.Fatal("MinIO does not answer")
	return nil, nil
}

// fillMinIO writes one object of each of MinIO's storage formats: inline, compressed, encrypted,
// multipart and locked.
func fillMinIO(ctx context.Context, t *testing.T, c *s3.Client, plain, locked string) {
	_, err := c.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &plain})
	require.NoError(t, err)
	_, err = c.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &locked, ObjectLockEnabledForBucket: aws.Bool(true)})
	require.NoError(t, err)
	_, err = c.PutBucketTagging(ctx, &s3.PutBucketTaggingInput{Bucket: &plain, Tagging: &types.Tagging{TagSet: []types.Tag{{Key: aws.String("x"), Value: aws.String("y")}}}})
	require.NoError(t, err)

	put := func(bucket, key, body string, more ...func(*s3.PutObjectInput)) {
		t.Helper()
		in := &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader(body), ContentType: aws.String("text/x")}
		for _, f := range more {
			f(in)
		}
		_, err := c.PutObject(ctx, in)
		require.NoError(t, err)
	}

	sealed := func(in *s3.PutObjectInput) { in.ServerSideEncryption = types.ServerSideEncryptionAes256 }
	long := strings.Repeat("a line of text\n", 200_000)
	put(plain, "a", "small", func(in *s3.PutObjectInput) {
		in.Metadata = map[string]string{"of": "me"}
		in.Tagging = aws.String("v=1&w=a%20b")
		in.CacheControl = aws.String("no-cache")
	})

	put(plain, "b/empty", "")
	put(plain, "folder/", "")
	put(plain, "packed.txt", long)
	put(plain, "sealed", long, sealed)
	put(plain, "sealed.txt", long, sealed)
	put(plain, "whole", long)
	inParts(ctx, t, c, plain, "parts", "")
	inParts(ctx, t, c, plain, "sealed-parts", types.ServerSideEncryptionAes256)
	put(locked, "k", "1")
	put(locked, "k", long)
	_, err = c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &locked, Key: aws.String("k")})
	require.NoError(t, err)

	put(locked, "k", "3", func(in *s3.PutObjectInput) {
		in.ObjectLockMode = types.ObjectLockModeGovernance
		in.ObjectLockRetainUntilDate = aws.Time(time.Now().Add(time.Hour))
		in.ObjectLockLegalHoldStatus = types.ObjectLockLegalHoldStatusOn
	})
}

// fillTorn writes three versions of one object.
func fillTorn(ctx context.Context, t *testing.T, c *s3.Client, bucket string) {
	_, err := c.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &bucket})
	require.NoError(t, err)
	_, err = c.PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{Bucket: &bucket, VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled}})
	require.NoError(t, err)
	for _, size := range []int{1, 3 << 20, 3} {
		_, err = c.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: aws.String("whole"), Body: bytes.NewReader(make([]byte, size))})
		require.NoError(t, err)
	}
}

func inParts(ctx context.Context, t *testing.T, c *s3.Client, bucket, key string, seal types.ServerSideEncryption) {
	upload, err := c.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: &bucket, Key: &key, ServerSideEncryption: seal})
	require.NoError(t, err)
	done := &types.CompletedMultipartUpload{}
	for _, n := range []int32{2, 5} { // part numbers may have gaps
		part, err := c.UploadPart(ctx, &s3.UploadPartInput{Bucket: &bucket, Key: &key, UploadId: upload.UploadId, PartNumber: &n, Body: bytes.NewReader(make([]byte, 5<<20+int(n)))})
		require.NoError(t, err)
		done.Parts = append(done.Parts, types.CompletedPart{PartNumber: &n, ETag: part.ETag})
	}
	_, err = c.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{Bucket: &bucket, Key: &key, UploadId: upload.UploadId, MultipartUpload: done})
	require.NoError(t, err)
}

// states describes each version in a bucket: its id, content hash, metadata, tags and Object Lock
// state.
func states(ctx context.Context, t *testing.T, c *s3.Client, bucket string) string {
	t.Helper()
	out, err := c.ListObjectVersions(ctx, &s3.ListObjectVersionsInput{Bucket: &bucket})
	require.NoError(t, err)
	var all strings.Builder
	for _, v := range out.Versions {
		o, err := c.GetObject(ctx, &s3.GetObjectInput{Bucket: &bucket, Key: v.Key, VersionId: v.VersionId})
		require.NoError(t, err)
		sum := md5.New()
		_, err = io.Copy(sum, o.Body)
		require.NoError(t, err)

		o.Body.Close()
		tags, err := c.GetObjectTagging(ctx, &s3.GetObjectTaggingInput{Bucket: &bucket, Key: v.Key, VersionId: v.VersionId})
		require.NoError(t, err)
		var set []string
		for _, tag := range tags.TagSet {
			set = append(set, *tag.Key+"="+*tag.Value)
		}

		slices.Sort(set)
		fmt.Fprintln(&all, *v.Key, *v.VersionId, *v.ETag, *v.Size, *v.IsLatest, v.LastModified.Truncate(time.Second), fmt.Sprintf("%x", sum.Sum(nil)), aws.ToString(o.ContentType),
			aws.ToString(o.CacheControl), o.Metadata, set, o.ObjectLockMode, aws.ToTime(o.ObjectLockRetainUntilDate).Truncate(time.Second), o.ObjectLockLegalHoldStatus)
	}

	for _, m := range out.DeleteMarkers {
		fmt.Fprintln(&all, *m.Key, "deleted", *m.VersionId, *m.IsLatest)
	}
	return all.String()
}

// spoil flips one bit of the object "whole" on every drive. A second call undoes the corruption.
func spoil(t *testing.T, dir, bucket string) {
	t.Helper()
	files, err := glob.In(dir, "disk*", bucket, "whole", "*", "part.1")
	if err != nil || len(files) == 0 {
		t.Fatalf("no parts: %v", err)
	}
	for _, file := range files {
		b, err := os.ReadFile(file)
		require.NoError(t, err)
		b[len(b)-1] ^= 1
		require.NoError(t, os.WriteFile(file, b, 0o600))
	}
}
