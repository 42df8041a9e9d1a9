package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/client/k2v"
	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// hangarOn runs a hangar command against a server, checks its exit code, and returns its output.
func hangarOn(t *testing.T, s *harness.Server, want int, args ...string) string {
	t.Helper()
	p := harness.Run(t, append(harness.ClientEnv(t.TempDir(), sharedServer(t).S3), // the endpoint of s3:// destinations
		"HANGAR_ADMIN_ENDPOINT="+s.Admin, "HANGAR_ADMIN_TOKEN="+harness.AdminToken, importState(s)), harness.Bin(t, "hangar"), args...)
	exit, err := p.Wait(time.Minute)
	if err != nil || exit != want {
		t.Fatalf("hangar %v: exit %d, want %d, %v\n%s", args, exit, want, err, p.Output())
	}
	return p.Output()
}

// everything describes each object of a bucket by key: its content hash, metadata, checksums and
// parts.
func everything(ctx context.Context, t *testing.T, c *s3.Client, bucket string) map[string]string {
	t.Helper()
	seen := map[string]string{}
	pages := s3.NewListObjectsV2Paginator(c, &s3.ListObjectsV2Input{Bucket: &bucket})
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx)
		require.NoError(t, err)
		for _, o := range page.Contents {
			out, err := c.GetObject(ctx, &s3.GetObjectInput{Bucket: &bucket, Key: o.Key, ChecksumMode: types.ChecksumModeEnabled})
			require.NoError(t, err)
			body, err := io.ReadAll(out.Body)
			require.NoError(t, errors.Join(err, out.Body.Close()))
			parts, err := c.GetObjectAttributes(ctx, &s3.GetObjectAttributesInput{Bucket: &bucket, Key: o.Key, ObjectAttributes: []types.ObjectAttributes{
				types.ObjectAttributesObjectParts, types.ObjectAttributesChecksum, types.ObjectAttributesEtag,
			}})
			require.NoError(t, err)

			told, err := json.Marshal([]any{
				o.LastModified, out.ETag, out.ContentType, out.CacheControl, out.Metadata, out.ChecksumCRC32, out.ChecksumSHA256, out.ChecksumCRC64NVME,
				parts.ObjectParts, parts.Checksum,
			})
			require.NoError(t, err)
			seen[*o.Key] = fmt.Sprintf("%x %s", sum(body), told)
		}
	}
	return seen
}

// settings returns the Admin API's description of all buckets and access keys, including secrets.
func settings(t *testing.T, s *harness.Server) string {
	t.Helper()
	var all strings.Builder
	for _, list := range []struct{ what, one string }{{"ListBuckets", "GetBucketInfo?id="}, {"ListKeys", "GetKeyInfo?showSecretKey=true&id="}} {
		var entries []struct{ ID string }
		s.AdminCall("GET", "/v2/"+list.what, nil, &entries)
		var ids []string
		for _, e := range entries {
			ids = append(ids, e.ID)
		}
		slices.Sort(ids)
		for _, id := range ids {
			var one json.RawMessage
			s.AdminCall("GET", "/v2/"+list.one+id, nil, &one)
			fmt.Fprintln(&all, string(one))
		}
	}
	return all.String()
}

func sameObjects(t *testing.T, what string, got, want map[string]string) {
	t.Helper()
	for key := range want {
		if got[key] != want[key] {
			t.Errorf("%s: %q is\n%s, was\n%s", what, key, got[key], want[key])
		}
	}
	for key := range got {
		if _, ok := want[key]; !ok {
			t.Errorf("%s: there is %q, which was not", what, key)
		}
	}
}

// fillStore stores objects of every kind.
func fillStore(ctx context.Context, t *testing.T, s *harness.Server, c *s3.Client) {
	t.Helper()
	for i := range 60 {
		require.NoError(t, put(ctx, c, fmt.Sprintf("small/%02d", i), content(uint64(i), 100+300*i)))
	}

	_, err := c.PutObject(ctx, &s3.PutObjectInput{
		Bucket: aws.String(harness.Bucket), Key: aws.String("große Datei"), Body: bytes.NewReader(content(100, 3<<20)),
		ContentType: aws.String("image/x-test"), CacheControl: aws.String("max-age=7"), Metadata: map[string]string{"who": "me"},
		ChecksumAlgorithm: types.ChecksumAlgorithmSha256,
	})
	require.NoError(t, err)

	in := &s3.CreateMultipartUploadInput{Bucket: aws.String(harness.Bucket), Key: aws.String("in/parts"), ChecksumAlgorithm: types.ChecksumAlgorithmCrc32}
	up, err := c.CreateMultipartUpload(ctx, in)
	require.NoError(t, err)
	var parts []types.CompletedPart
	for i, size := range []int{5 << 20, 5<<20 + 77, 12} {
		n := aws.Int32(int32(i + 1))
		p, err := c.UploadPart(ctx, &s3.UploadPartInput{
			Bucket: in.Bucket, Key: in.Key, UploadId: up.UploadId, PartNumber: n, Body: bytes.NewReader(content(uint64(200+i), size)), ChecksumAlgorithm: types.ChecksumAlgorithmCrc32,
		})
		require.NoError(t, err)
		parts = append(parts, types.CompletedPart{PartNumber: n, ETag: p.ETag, ChecksumCRC32: p.ChecksumCRC32})
	}

	_, err = c.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
		Bucket: in.Bucket, Key: in.Key, UploadId: up.UploadId, MultipartUpload: &types.CompletedMultipartUpload{Parts: parts},
	})
	require.NoError(t, err)
	_, err = c.PutBucketCors(ctx, &s3.PutBucketCorsInput{Bucket: in.Bucket, CORSConfiguration: &types.CORSConfiguration{CORSRules: []types.CORSRule{
		{AllowedMethods: []string{"GET"}, AllowedOrigins: []string{"https://example.org"}},
	}}})
	require.NoError(t, err)

	var b struct{ ID string }
	s.AdminCall("GET", "/v2/GetBucketInfo?globalAlias="+harness.Bucket, nil, &b)
	s.AdminCall("POST", "/v2/UpdateBucket?id="+b.ID, map[string]any{"quotas": map[string]any{"maxSize": 1 << 30, "maxObjects": 1000}}, nil)
}

// TestBackup restores the backup of a lost server into a new server, and then restores objects that
// were deleted or overwritten on the new server.
func TestBackup(t *testing.T) {
	t.Parallel()
	ctx := harness.Context(t)
	old := harness.Start(t)
	c := harness.SDK(old.S3)
	fillStore(ctx, t, old, c)
	require.NoError(t, k2vClientOf(t, old, harness.Bucket).InsertItem(ctx, "room", "door", k2v.Token(""), []byte("open")))
	place := filepath.Join(t.TempDir(), "usb")

	if out := hangarOn(t, old, 1, "backup", place); !strings.Contains(out, "--new") {
		t.Errorf("a backup to a folder without any printed %q", out)
	}
	if out := hangarOn(t, old, 1, "backup", filepath.Join(place, "folder"), "--new"); !strings.Contains(out, "mounted") {
		t.Errorf("a first backup to where no disk is printed %q", out)
	}
	if out := hangarOn(t, old, 1, "backup", "s3://no-such-bucket/x", "--new"); !strings.Contains(out, "s3://no-such-bucket/x/: NoSuchBucket") {
		t.Errorf("a first backup to a bucket that is not there printed %q", out)
	}
	// Kill the first backup while it copies. The next backup must resume the copy.
	killed := harness.Run(t, []string{"HANGAR_ADMIN_ENDPOINT=" + old.Admin, "HANGAR_ADMIN_TOKEN=" + harness.AdminToken}, harness.Bin(t, "hangar"), "backup", place, "--new")
	require.Until(t, "the backup writes a block or exits", func() bool {
		blocks := require.Value(glob.In(place, "blocks", "*", "*"))(t)
		return len(blocks) > 0 || killed.Exited()
	}, require.During(harness.Context(t)), require.Every(time.Millisecond))
	killed.Kill()
	hangarOn(t, old, 0, "backup", place, "--new")
	first := everything(ctx, t, c, harness.Bucket)
	var done struct{ Copied int64 }
	require.NoError(t, json.Unmarshal([]byte(hangarOn(t, old, 0, "backup", place, "--json")), &done))
	if done.Copied != 0 {
		t.Errorf("a backup of what had not changed copied %d bytes", done.Copied)
	}

	require.NoError(t, put(ctx, c, "small/07", []byte("changed")))
	require.NoError(t, put(ctx, c, "later", content(300, 2<<20)))
	_, err := c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: aws.String(harness.Bucket), Key: aws.String("small/09")})
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal([]byte(hangarOn(t, old, 0, "backup", place, "--json")), &done))
	if done.Copied != 2<<20 {
		t.Errorf("of a new object of 2 MiB %d bytes were copied", done.Copied)
	}
	elsewhere := "s3://" + harness.Bucket + "/" + uniqueKey(t)
	hangarOn(t, old, 0, "backup", elsewhere, "--new")
	want, set := everything(ctx, t, c, harness.Bucket), settings(t, old)
	old.Stop()
	require.NoError(t, os.RemoveAll(old.Dir))

	const born = "GKborn00000000000000000001"
	s := harness.Start(t, "HANGAR_DEFAULT_BUCKET=", "HANGAR_DEFAULT_ACCESS_KEY="+born)
	c = harness.SDK(s.S3)
	if out := hangarOn(t, s, 1, "backup", place); !strings.Contains(out, "hangar restore "+shell.Path(place)) {
		t.Errorf("a backup of the new, empty cluster printed %q", out)
	}
	hangarOn(t, s, 0, "restore", elsewhere, "--bucket", harness.Bucket, "--prefix", "in/") // one prefix from the S3 backup
	hangarOn(t, s, 0, "restore", place)                                                    // the rest from the local backup
	hangarOn(t, s, 0, "promote")
	s.AdminCall("POST", "/v2/DeleteKey?id="+born, nil, nil) // the new cluster's initial key
	sameObjects(t, "after the restore", everything(ctx, t, c, harness.Bucket), want)
	if now := settings(t, s); now != set {
		t.Errorf("buckets and keys are\n%s\nwere\n%s", now, set)
	}
	read, err := k2vClientOf(t, s, harness.Bucket).ReadItem(ctx, "room", "door")
	if err != nil || !slices.Equal(texts(read.Values), []string{"open"}) {
		t.Errorf("the K2V item is %v, %v", read, err)
	}
	undelete(ctx, t, s, c, place, first, want)
	loseMetadata(ctx, t, s, c, place, everything(ctx, t, c, harness.Bucket))
}

// loseMetadata deletes the metadata but keeps the blocks, and checks that a restore does not copy
// any block again.
func loseMetadata(ctx context.Context, t *testing.T, s *harness.Server, c *s3.Client, place string, want map[string]string) {
	hangarOn(t, s, 0, "backup", place)
	var status struct {
		Nodes []struct{ ID, Service string }
	}
	s.AdminCall("GET", "/v2/GetClusterStatus", nil, &status)
	s.Stop()
	require.NoError(t, os.RemoveAll(filepath.Join(s.Dir, "meta")))
	for _, n := range status.Nodes {
		if n.Service == "meta" {
			hangarOn(t, s, 0, "meta", "restore", "--empty", n.ID, "--to", filepath.Join(s.Dir, "meta"))
		}
	}

	s.Restart()
	if left := everything(ctx, t, c, harness.Bucket); len(left) > 0 {
		t.Errorf("%d objects are left without metadata", len(left))
	}

	var done struct{ Copied int64 }
	require.NoError(t, json.Unmarshal([]byte(hangarOn(t, s, 0, "restore", place, "--json")), &done))
	if done.Copied != 0 {
		t.Errorf("%d bytes of blocks that are there were copied", done.Copied)
	}
	sameObjects(t, "after the loss of metadata", everything(ctx, t, c, harness.Bucket), want)
	damage(t, s, place)
}

// damage corrupts a block in a backup, and checks that --verify detects the corruption and copies
// the block again.
func damage(t *testing.T, s *harness.Server, place string) {
	blocks, err := glob.In(place, "blocks", "*", "*.zst")
	if err != nil || len(blocks) == 0 {
		t.Fatalf("%d blocks, %v", len(blocks), err)
	}

	sound, err := os.ReadFile(blocks[0])
	require.NoError(t, err)
	bad := slices.Clone(sound)
	bad[len(bad)/2] ^= 1
	require.NoError(t, os.WriteFile(blocks[0], bad, 0o600))
	var done struct{ Damaged, Lacking int }
	require.NoError(t, json.Unmarshal([]byte(hangarOn(t, s, 0, "backup", place, "--verify", "--json")), &done))
	if now, err := os.ReadFile(blocks[0]); err != nil || !bytes.Equal(now, sound) || done.Damaged != 1 || done.Lacking != 0 {
		t.Errorf("after a verification: %+v, %v", done, err)
	}

	// Pruning old backups must leave the newest backup complete.
	var thinned struct{ Dropped, Freed int }
	require.NoError(t, json.Unmarshal([]byte(hangarOn(t, s, 0, "backup", place, "--keep", "1s", "--json")), &thinned))
	require.NoError(t, json.Unmarshal([]byte(hangarOn(t, s, 0, "backup", place, "--verify", "--json")), &done))
	if thinned.Dropped == 0 || thinned.Freed == 0 || done.Damaged != 0 || done.Lacking != 0 {
		t.Errorf("after old backups were dropped: %+v, %+v", thinned, done)
	}
}

// undelete restores objects that were deleted or overwritten after a backup.
func undelete(ctx context.Context, t *testing.T, s *harness.Server, c *s3.Client, place string, first, want map[string]string) {
	_, err := c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: aws.String(harness.Bucket), Key: aws.String("in/parts")})
	require.NoError(t, err)
	require.NoError(t, put(ctx, c, "small/01", []byte("overwritten")))
	var key struct{ AccessKeyID string }
	s.AdminCall("POST", "/v2/CreateKey", map[string]any{"name": "stolen"}, &key)
	hangarOn(t, s, 0, "backup", place)
	s.AdminCall("POST", "/v2/DeleteKey?id="+key.AccessKeyID, nil, nil)
	if out := hangarOn(t, s, 0, "restore", place); !strings.Contains(out, key.AccessKeyID) {
		t.Errorf("nothing is said of the key that stays deleted: %s", out)
	}
	if strings.Contains(settings(t, s), key.AccessKeyID) {
		t.Error("a deleted key came back with a backup")
	}

	var backups []struct{ Began time.Time }
	require.NoError(t, json.Unmarshal([]byte(hangarOn(t, s, 0, "restore", place, "--list", "--json")), &backups))
	if len(backups) != 4 {
		t.Fatalf("%d backups are listed, not 4", len(backups))
	}
	// The last backup lacks the deleted object, so restore from the previous backup.
	asOf := backups[2].Began.Format(time.RFC3339Nano)
	out := hangarOn(t, s, 0, "restore", place, "--bucket", harness.Bucket, "--as-of", asOf)
	if !strings.Contains(out, "small/01") {
		t.Errorf("nothing is said of the object that was kept: %s", out)
	}
	half := maps.Clone(want)
	now := everything(ctx, t, c, harness.Bucket)
	half["small/01"] = now["small/01"]
	sameObjects(t, "deleted objects", now, half)
	hangarOn(t, s, 0, "restore", place, "--bucket", harness.Bucket, "--as-of", asOf, "--overwrite", "--prefix", "small/01")
	sameObjects(t, "overwritten objects", everything(ctx, t, c, harness.Bucket), want)
	hangarOn(t, s, 0, "restore", place, "--bucket", harness.Bucket, "--as-of", backups[0].Began.Format(time.RFC3339Nano), "--overwrite")
	first["later"] = want["later"] // written after that backup, and not deleted by the restore
	sameObjects(t, "the first backup", everything(ctx, t, c, harness.Bucket), first)
}

func TestBucketRestoreNamesTheItemsThatItLeavesOut(t *testing.T) {
	t.Parallel()
	s, disk := harness.Start(t), t.TempDir()
	s.Hangar("k2v", "insert", harness.Bucket, "inbox", "mail", "good")
	s.Hangar("backup", disk, "--new")
	hangarOn(t, s, 0, "restore", disk, "--bucket", harness.Bucket, "--overwrite")

	s.Hangar("k2v", "insert", harness.Bucket, "inbox", "mail", "ruined", "--replace")
	for flag, exit := range map[string]int{"--overwrite": 6, "--overwrite=false": 0} {
		if out := hangarOn(t, s, exit, "restore", disk, "--bucket", harness.Bucket, flag); !strings.Contains(out, "1 of the K2V items not restored") {
			t.Errorf("%s: want the item to be reported, got:\n%s", flag, out)
		}
	}
}
