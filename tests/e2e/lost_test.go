package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// corruptAndScrub overwrites the stored beginning of each body, and lets a scrub find that.
func corruptAndScrub(t *testing.T, s *harness.Server, bodies ...[]byte) {
	t.Helper()
	s.Stop()
	segments, err := glob.In(s.Dir, "blocks", "segments", "*.seg")
	require.NoError(t, err)
	inline := require.Value(glob.In(s.Dir, "meta", "bodies", "*.seg"))(t)
	for _, path := range append(segments, inline...) {
		data, err := os.ReadFile(path)
		require.NoError(t, err)
		for _, body := range bodies {
			data = bytes.ReplaceAll(data, body[:64], make([]byte, 64))
		}
		writeFile(t, path, data)
	}
	s.Restart()
	hangarOn(t, s, 0, "repair", "scrub", "start", "--wait")
}

// wantLost checks the list of lost versions, given as "bucket/key version".
func wantLost(t *testing.T, s *harness.Server, want ...string) {
	t.Helper()
	var list struct {
		Objects []struct{ Bucket, Key, VersionID string }
	}
	require.NoError(t, json.Unmarshal([]byte(hangarOn(t, s, 0, "object", "lost", "--json")), &list))
	var got []string
	for _, o := range list.Objects {
		got = append(got, o.Bucket+"/"+o.Key+" "+o.VersionID)
	}
	if !slices.Equal(got, want) {
		t.Fatalf("lost versions: %q, want %q", got, want)
	}
}

func awaitLossInHealth(ctx context.Context, t *testing.T, s *harness.Server, want bool) {
	t.Helper()
	require.Until(t, "health reflects the lost data", func() bool {
		var health json.RawMessage
		s.AdminCall(http.MethodGet, "/v2/GetClusterHealth", nil, &health)
		return strings.Contains(string(health), "hangar object lost") == want
	}, require.During(ctx))
	exit := 0
	if want {
		exit = 1
	}
	hangarOn(t, s, exit, "health")
}

func TestCorruptObjectsAreNamedAndRepairedByUploadingAgain(t *testing.T) {
	t.Parallel()
	folder, back := t.TempDir(), t.TempDir()
	s, ctx := harness.Start(t), harness.Context(t)
	cp := func(from, to string) {
		harness.Command(t, harness.ClientEnv(t.TempDir(), s.S3), "aws", "--endpoint-url", s.S3, "s3", "cp", "--recursive", from, to)
	}
	files := map[string][]byte{"intact": content(1, 100_000), "multipart": content(2, 9<<20), "photo 1.jpg": content(3, 2<<20)}
	for name, body := range files {
		writeFile(t, filepath.Join(folder, name), body)
	}
	cp(folder, "s3://"+harness.Bucket)
	corruptAndScrub(t, s, files["multipart"], files["photo 1.jpg"])
	s.Kill()
	s.Restart()
	wantLost(t, s, harness.Bucket+"/multipart null", harness.Bucket+"/photo 1.jpg null")
	awaitLossInHealth(ctx, t, s, true)

	c := harness.SDK(s.S3, func(o *s3.Options) { o.Retryer = aws.NopRetryer{} })
	for _, source := range []string{"multipart", "photo 1.jpg"} {
		for _, target := range []string{"copy", source} {
			_, err := c.CopyObject(ctx, &s3.CopyObjectInput{
				Bucket: new(harness.Bucket), Key: &target, CopySource: new(harness.Bucket + "/" + source), MetadataDirective: types.MetadataDirectiveReplace,
			})
			if code(err) != "InternalError" {
				t.Errorf("copy of the lost %q to %q: %v", source, target, err)
			}
		}

		upload, err := c.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: new(harness.Bucket), Key: new("copy")})
		require.NoError(t, err)
		_, err = c.UploadPartCopy(ctx, &s3.UploadPartCopyInput{
			Bucket: upload.Bucket, Key: upload.Key, UploadId: upload.UploadId, PartNumber: aws.Int32(1), CopySource: new(harness.Bucket + "/" + source),
		})
		if code(err) != "InternalError" {
			t.Errorf("part copy of the lost %q: %v", source, err)
		}
	}

	cp(folder, "s3://"+harness.Bucket)
	wantLost(t, s)
	awaitLossInHealth(ctx, t, s, false)
	cp("s3://"+harness.Bucket, back)
	for name := range files {
		same(t, filepath.Join(folder, name), filepath.Join(back, name))
	}
}

func TestGivingUpLostVersionsKeepsLockedAndIntactOnes(t *testing.T) {
	t.Parallel()
	s, ctx := harness.Start(t), harness.Context(t)
	c, vault := harness.SDK(s.S3), new("vault")
	_, err := c.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: vault, ObjectLockEnabledForBucket: new(true)})
	require.NoError(t, err)
	upload := func(key string, body []byte, hold types.ObjectLockLegalHoldStatus) string {
		out, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: vault, Key: &key, Body: bytes.NewReader(body), ObjectLockLegalHoldStatus: hold})
		require.NoError(t, err)
		return "vault/" + key + " " + *out.VersionId
	}
	shared := content(1, 100_000)
	held := upload("held", shared, types.ObjectLockLegalHoldStatusOn)
	old := upload("report", shared, "")
	upload("report", content(2, 100_000), "")
	corruptAndScrub(t, s, shared)
	wantLost(t, s, held, old)
	awaitLossInHealth(ctx, t, s, true)

	if out := hangarOn(t, s, 6, "object", "lost", "--delete", "--yes"); !strings.Contains(out, "legal hold") {
		t.Errorf("the refusal does not name the lock:\n%s", out)
	}
	wantLost(t, s, held)
	_, err = c.HeadObject(ctx, &s3.HeadObjectInput{Bucket: vault, Key: new("report")})
	require.NoError(t, err)
	hangarOn(t, s, 0, "worker", "set", "accept-loss", "current")
	awaitLossInHealth(ctx, t, s, false)
	wantLost(t, s, held)
}

// A version without its inline content cannot become current, so it must be deleted before the one above it.
func TestConsecutiveLostVersionsAreDeletedInOneRun(t *testing.T) {
	t.Parallel()
	s, ctx := harness.Start(t), harness.Context(t)
	c, vault, key := harness.SDK(s.S3), new("vault"), new("report")
	require.Value(c.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: vault, ObjectLockEnabledForBucket: new(true)}))(t)
	upload := func(body []byte) string {
		return *require.Value(c.PutObject(ctx, &s3.PutObjectInput{Bucket: vault, Key: key, Body: bytes.NewReader(body)}))(t).VersionId
	}
	inline, large := content(1, 20_000), content(2, 100_000)
	intact, older, current := upload(content(3, 100)), upload(inline), upload(large)
	corruptAndScrub(t, s, inline, large)
	wantLost(t, s, "vault/report "+current, "vault/report "+older)

	hangarOn(t, s, 0, "object", "lost", "--delete", "--yes")
	wantLost(t, s)
	if got := *require.Value(c.HeadObject(ctx, &s3.HeadObjectInput{Bucket: vault, Key: key}))(t).VersionId; got != intact {
		t.Errorf("the current version is %s, want the intact one, %s", got, intact)
	}
}

func TestConsoleListsLostObjectsUntilABackupIsRestored(t *testing.T) {
	t.Parallel()
	backup := filepath.Join(t.TempDir(), "backup")
	s, ctx := harness.Start(t), harness.Context(t)
	key, body := "<b>cat</b>.jpg", content(1, 100_000)
	require.NoError(t, put(ctx, harness.SDK(s.S3), key, body))
	hangarOn(t, s, 0, "backup", backup, "--new")
	p := openConsole(t, s)
	corruptAndScrub(t, s, body)
	p.shows("Lost objects")
	p.shows(key)
	hangarOn(t, s, 0, "restore", backup)
	wantLost(t, s)
	awaitLossInHealth(ctx, t, s, false)
}
