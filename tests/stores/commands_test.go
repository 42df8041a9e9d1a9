package stores

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
)

// try runs a hangar command against the given server. The command gets the store's credentials, but
// not the store's region.
func (s *store) try(t *testing.T, on *harness.Server, url string, args ...string) (string, error) {
	t.Helper()
	return harness.TryCommand(t, []string{
		"HANGAR_ADMIN_ENDPOINT=" + on.Admin, "HANGAR_ADMIN_TOKEN=" + harness.AdminToken, "XDG_STATE_HOME=" + on.Dir + "-client", "AWS_ENDPOINT_URL=" + url, "AWS_ENDPOINT_URL_S3=",
		"AWS_ACCESS_KEY_ID=" + s.key.AccessKeyID, "AWS_SECRET_ACCESS_KEY=" + s.key.SecretAccessKey, "AWS_SESSION_TOKEN=", "AWS_REGION=", "AWS_DEFAULT_REGION=",
	}, harness.Bin(t, "hangar"), args...)
}

func (s *store) run(t *testing.T, on *harness.Server, args ...string) string {
	t.Helper()
	out, err := s.try(t, on, s.url, args...)
	if err != nil {
		t.Fatalf("hangar %v: %s%v", args, out, err)
	}
	return out
}

// putParts makes a multipart object. With SHA256 the object gets a composite checksum, and with a
// CRC a full-object checksum.
func putParts(t *testing.T, c *s3.Client, bucket, key string, algorithm types.ChecksumAlgorithm, sizes ...int) {
	t.Helper()
	up, err := c.CreateMultipartUpload(t.Context(), &s3.CreateMultipartUploadInput{
		Bucket: &bucket, Key: &key, ContentType: new("video/mp4"), Tagging: new("a=b"), ChecksumAlgorithm: algorithm,
		ChecksumType: map[bool]types.ChecksumType{false: types.ChecksumTypeFullObject}[algorithm == types.ChecksumAlgorithmSha256],
	})
	require.NoError(t, err)

	done := &types.CompletedMultipartUpload{}
	for i, size := range sizes {
		n := int32(i + 1)
		part, err := c.UploadPart(t.Context(), &s3.UploadPartInput{
			Bucket: &bucket, Key: &key, UploadId: up.UploadId, PartNumber: &n, Body: bytes.NewReader(content(size)), ChecksumAlgorithm: algorithm,
		})
		require.NoError(t, err)
		done.Parts = append(done.Parts, types.CompletedPart{PartNumber: new(n), ETag: part.ETag, ChecksumSHA256: part.ChecksumSHA256})
	}
	_, err = c.CompleteMultipartUpload(t.Context(), &s3.CompleteMultipartUploadInput{Bucket: &bucket, Key: &key, UploadId: up.UploadId, MultipartUpload: done})
	require.NoError(t, err)
}

// fill writes an object for each feature that some store lacks.
func fill(t *testing.T, c *s3.Client, bucket string, locks bool) {
	t.Helper()
	put(t, c, bucket, "tagged", []byte("tagged"), func(in *s3.PutObjectInput) { in.Tagging = new("a=b") })
	put(t, c, bucket, "summed", []byte("summed"), func(in *s3.PutObjectInput) { in.ChecksumAlgorithm = types.ChecksumAlgorithmSha256 })
	put(t, c, bucket, "locked", []byte("locked"), func(in *s3.PutObjectInput) {
		if locks {
			in.ObjectLockMode = types.ObjectLockModeCompliance
			in.ObjectLockRetainUntilDate = new(time.Now().Add(time.Hour))
		}
	})

	put(t, c, bucket, "empty", nil)
	put(t, c, bucket, "folder/", nil)
	put(t, c, bucket, "notes", []byte("first"))
	put(t, c, bucket, "notes", []byte("second"))
	put(t, c, bucket, "x", []byte("without a slash"))
	put(t, c, bucket, "/x", []byte("with a slash"))
	putParts(t, c, bucket, "parts", types.ChecksumAlgorithmSha256, 5<<20, 5<<20+1) // unequal: the last part is larger
	putParts(t, c, bucket, "crc32", types.ChecksumAlgorithmCrc32, 1000)
	putParts(t, c, bucket, "crc64", types.ChecksumAlgorithmCrc64nvme, 1000)
}

var filled = []string{"tagged", "summed", "locked", "empty", "folder/", "notes", "x", "parts", "crc32", "crc64"}

// sameObjects compares the store's copies of the objects written by fill with their originals.
func (s *store) sameObjects(t *testing.T, c *s3.Client, from, to string) {
	t.Helper()
	for _, key := range filled {
		want, original := get(t, c, from, key)
		got, copied := get(t, s.direct, to, key)
		switch {
		case copied == nil || !bytes.Equal(got, want):
			t.Errorf("%s has %.20q, want %.20q", key, got, want)
		case aws.ToString(copied.ContentType) != *original.ContentType:
			t.Errorf("%s has the type %s, want %s", key, aws.ToString(copied.ContentType), *original.ContentType)
		case *copied.ETag != *original.ETag && (key != "parts" || !s.recuts):
			t.Errorf("%s has the ETag %s, want %s", key, *copied.ETag, *original.ETag)
		case s.keeps("tags") && aws.ToInt32(copied.TagCount) != aws.ToInt32(original.TagCount):
			t.Errorf("%s has %d tags", key, aws.ToInt32(copied.TagCount))
		case s.keeps("locks") && copied.ObjectLockMode != original.ObjectLockMode:
			t.Errorf("%s has the lock %q", key, copied.ObjectLockMode)
		}
	}
}

func head(t *testing.T, c *s3.Client, bucket, key string) *s3.HeadObjectOutput {
	t.Helper()
	out, err := c.HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: &bucket, Key: &key, ChecksumMode: types.ChecksumModeEnabled})
	require.NoError(t, err)
	return out
}

func checksum(h *s3.HeadObjectOutput) string {
	return aws.ToString(cmp.Or(h.ChecksumSHA256, h.ChecksumCRC32, h.ChecksumCRC64NVME))
}

// awaitReplication waits until no change is pending, and returns the replication status.
func awaitReplication(t *testing.T, source *harness.Server, bucket string) (status adminv2.ReplicationStatus) {
	t.Helper()
	var info struct{ ID string }
	source.AdminCall(http.MethodGet, "/v2/GetBucketInfo?globalAlias="+bucket, nil, &info)
	require.Eventually(t, "replication catches up", func() error {
		var all adminv2.ReplicationStatuses
		if err := harness.AdminCall(source.Admin, http.MethodGet, "/v2/GetReplicationStatus?bucketId="+info.ID, nil, &all); err != nil {
			return err
		}
		if status = all.Targets[0]; status.State != adminv2.ReplicationCurrent && status.State != adminv2.ReplicationIncomplete {
			return fmt.Errorf("%+v", status)
		}
		return nil
	}, require.Within(3*time.Minute))
	return status
}

// testReplication checks that all content is replicated, and that the command's output and the
// replication statuses report the features that the store cannot preserve.
func (s *store) testReplication(t *testing.T, source *harness.Server) {
	c := harness.SDK(source.S3)
	from := makeBucket(t, c, s.name+"-original", true, true)
	to := s.bucket(t, "copy")
	fill(t, c, from, true)
	if s.mode == "history" {
		s.writeHistories(t, c, from, to)
	}
	// Adding a target cancels the first uploads, which may still arrive later and leave extra
	// versions. So the target is added paused.
	hour := time.Now().UTC().Hour()
	paused := fmt.Sprintf("%02d-%02d=0", hour, (hour+2)%24)
	out := s.run(t, source, "replicate", "add", from, s.url+"/"+to, "--deletes", "--hours", paused, "--time-zone", "UTC")
	s.run(t, source, "replicate", "limit", from, "off")
	for feature, warning := range map[string]string{"tags": "Tags are not", "locks": "Retention and legal holds are not", "leading-slash": `begin with "/"`} {
		if strings.Contains(out, warning) == s.keeps(feature) {
			t.Errorf("about %s, the command says:\n%s", feature, out)
		}
	}
	status := awaitReplication(t, source, from)
	s.sameObjects(t, c, from, to)
	if status.Mode != s.mode {
		t.Errorf("the mode is %s, want %s", status.Mode, s.mode)
	}
	for key, feature := range map[string]string{"tagged": "tags", "locked": "locks", "/x": "leading-slash", "notes": ""} {
		want := map[bool]types.ReplicationStatus{true: "COMPLETED", false: "FAILED"}[s.keeps(feature)]
		listed := slices.ContainsFunc(status.Refusals, func(r adminv2.ReplicationRefusal) bool { return r.Key == key })
		if got := head(t, c, from, key).ReplicationStatus; got != want || listed != (want == "FAILED" && feature != "tags") {
			t.Errorf("%s is %s, want %s, with the refusals %+v", key, got, want, status.Refusals)
		}
	}
	for _, key := range []string{"summed", "parts", "crc32", "crc64"} {
		got := checksum(head(t, s.direct, to, key))
		want := checksum(head(t, c, from, key))
		if s.keeps("checksums") && (key != "parts" || !s.recuts) && strings.TrimSuffix(got, "-2") != strings.TrimSuffix(want, "-2") {
			t.Errorf("%s has the checksum %q, want %q", key, got, want)
		}
	}
	if s.mode != "latest" {
		s.wantVersions(t, to, "notes", 2, "second")
	}
	if s.mode == "history" {
		s.wantNoDuplicates(t, to)
	}

	_, err := c.DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: &from, Key: new("/x")})
	require.NoError(t, err)
	put(t, c, from, "tagged", []byte("changed"), func(in *s3.PutObjectInput) { in.Tagging = new("a=b&c=d") })
	awaitReplication(t, source, from)
	if out, err = s.try(t, source, s.url, "replicate", "compare", from); !strings.Contains(out, " 0 repaired") {
		t.Errorf("the comparison of equal buckets says %s%v", out, err)
	}
	s.sameObjects(t, c, from, to)
	s.run(t, source, "replicate", "remove", from, "--yes")
}

type imported struct {
	Copied, Failed, ChangedInTarget int
	Failures                        []struct{ What, Why string }
	Settings                        []struct{ What string }
}

func (s *store) runImport(t *testing.T, on *harness.Server, bucket string, more ...string) imported {
	t.Helper()
	out, err := s.try(t, on, s.url, append([]string{"import", s.url, bucket, "--s3", on.S3, "--json", "--accept-missing", "--accept-newer"}, more...)...)
	var all []imported
	if json.Unmarshal([]byte(out), &all) != nil || len(all) != 1 || (err != nil) != (all[0].Failed > 0) {
		t.Fatalf("hangar import %v: %s%v", more, out, err)
	}
	return all[0]
}

// testImport copies a bucket to the store with --back, and imports an object from the store.
func (s *store) testImport(t *testing.T, source *harness.Server) {
	c, bucket := harness.SDK(source.S3), s.bucket(t, "import")
	makeBucket(t, c, bucket, s.versions, s.locks)
	fill(t, c, bucket, s.locks)
	refused := map[bool]int{false: 1}[s.keeps("leading-slash")]
	got := s.runImport(t, source, bucket, "--back")
	named := slices.ContainsFunc(got.Settings, func(s struct{ What string }) bool { return s.What == "tags of objects" })
	if got.Failed != refused || named == s.keeps("tags") {
		t.Errorf("to the store: %+v", got)
	}
	s.sameObjects(t, c, bucket, bucket)
	if got = s.runImport(t, source, bucket, "--back"); got.Copied != 0 || got.ChangedInTarget != 0 || got.Failed != refused {
		t.Errorf("to the store again: %+v", got)
	}

	want := put(t, s.direct, bucket, "new", content(300_000))
	var partial []string
	if !s.keeps("versioning") {
		partial = []string{"--partial"}
	}
	if got = s.runImport(t, source, bucket, partial...); got.Failed != 0 || got.Copied != 1 {
		t.Errorf("from the store: %+v", got)
	}
	if data, _ := get(t, c, bucket, "new"); !bytes.Equal(data, want) {
		t.Errorf("the imported object has %d other bytes", len(data))
	}
}

// testBackup creates, prunes and restores backups. One upload is corrupted in transit, and the
// bucket has a default retention if the store supports Object Lock.
func (s *store) testBackup(t *testing.T) {
	small := harness.Start(t) // not shared: a backup that overlaps a restore is reported as incomplete
	c, bucket := harness.SDK(small.S3), s.bucket(t, "backup")
	kept := makeBucket(t, c, s.name+"-kept", false, false)
	original := put(t, c, kept, "file", content(100_000))
	if s.locks {
		_, err := s.direct.PutObjectLockConfiguration(t.Context(), &s3.PutObjectLockConfigurationInput{Bucket: &bucket, ObjectLockConfiguration: &types.ObjectLockConfiguration{
			ObjectLockEnabled: types.ObjectLockEnabledEnabled,
			Rule:              &types.ObjectLockRule{DefaultRetention: &types.DefaultRetention{Mode: types.ObjectLockRetentionModeCompliance, Days: new(int32(1))}},
		}})
		require.NoError(t, err)
	}

	at, corrupt := s.corrupting(t)
	corrupt.Store(1)
	place := "s3://" + bucket + "/hangar"
	if out, err := s.try(t, small, at, "backup", place, "--new"); err != nil || corrupt.Load() > 0 {
		t.Fatalf("%s%v; %d uploads still to corrupt", out, err, corrupt.Load())
	}

	if s.name == "amazon" || s.start != nil { // pruning takes 768 listings
		require.Eventually(t, "the backup expires", func() error {
			s.run(t, small, "backup", place, "--keep", "1s")
			if first, _ := get(t, s.direct, bucket, "hangar/backups/00000001.zst"); first != nil {
				return errors.New("the first backup is not pruned")
			}
			return nil
		}, require.Within(3*time.Minute))
	}

	_, err := c.DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: &kept, Key: new("file")})
	require.NoError(t, err)
	s.run(t, small, "restore", place, "--bucket", kept)
	if restored, _ := get(t, c, kept, "file"); !bytes.Equal(restored, original) {
		t.Errorf("the restored object has %d other bytes", len(restored))
	}
}
