package recovery

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

// conflictID returns the id in the line of a merge that has the given action, object and reason.
func (s *story) conflictID(output, action, bucket, key, reason string) string {
	s.t.Helper()
	match := regexp.MustCompile(fmt.Sprintf(`%s +%s +%s .*\(%s (\w+)\)`, action, bucket, key, reason)).FindStringSubmatch(output)
	if match == nil {
		s.t.Fatalf("got no line %q for %s with the reason %s:\n%s", action, key, reason, output)
	}
	return match[1]
}

// expectConflict runs a merge that must list a conflict, and leave the recovery incomplete.
func (s *story) expectConflict(bucket, key, reason string) (id string) {
	s.t.Helper()
	r := s.runRecover()
	if r.exitCode != exitPartial {
		s.t.Fatalf("got exit code %d, want %d", r.exitCode, exitPartial)
	}
	return s.conflictID(r.output, adminv2.MergeConflict, bucket, key, reason)
}

// A client creates each key on the condition that it does not exist, which holds only because of the loss.
func TestConflictsCanBeDownloadedAndChosenSingly(t *testing.T) {
	dir := t.TempDir()
	play(t, 3, func(s *story) {
		ctx, bucket := s.t.Context(), bucketmodel.Client{S3: s.s3, Bucket: harness.Bucket}
		missed := map[string]bucketmodel.Content{
			"inline":    bucketmodel.Text("missed"),
			"large":     bucketmodel.Seeded{Seed: 1, Size: 5<<20 + 1},
			"multipart": bucketmodel.Seeded{Seed: 2, Size: blockBytes},
		}
		later := bucketmodel.Text("later")
		s.loseChanges(func() {
			require.Value(bucket.Put(ctx, "inline", missed["inline"]))(s.t)
			require.Value(bucket.Put(ctx, "large", missed["large"]))(s.t)
			u := s.beginUpload(bucket.Bucket, "multipart")
			u.sendPart(missed["multipart"])
			u.complete()
		}, func() {
			for key := range missed {
				require.Value(s.s3.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket.Bucket, Key: &key, IfNoneMatch: new("*"), Body: bytes.NewReader(later.Bytes())}))(s.t)
			}
		})

		output := s.runRecover().output
		s.mustRun("recover", "--dry-run", "--download", dir)
		ids := map[string]string{}
		for key, content := range missed {
			ids[key] = s.conflictID(output, adminv2.MergeConflict, bucket.Bucket, key, adminv2.ConflictBothWritten)
			s.expectContent(bucket.Bucket, key, later)
			if got := require.Value(os.ReadFile(filepath.Join(dir, ids[key])))(s.t); !bytes.Equal(got, content.Bytes()) {
				s.t.Errorf("%s: the download has %d bytes that differ from the missed write", key, len(got))
			}
		}

		s.expectExit(exitPartial, "--select", ids["large"])
		s.expectExit(0, "--accept-loss")
		s.expectContent(bucket.Bucket, "large", missed["large"])
		s.expectContent(bucket.Bucket, "inline", later)
		s.expectContent(bucket.Bucket, "multipart", later)
	})
}

func TestMergeNamesTheWritesThatItLeaves(t *testing.T) {
	play(t, 3, func(s *story) {
		ctx, bucket := s.t.Context(), bucketmodel.Client{S3: s.s3, Bucket: harness.Bucket}
		later := bucketmodel.Text("later")
		s.loseChanges(func() {
			require.Value(bucket.Put(ctx, "overwritten", bucketmodel.Text("missed")))(s.t)
			s.beginUpload(bucket.Bucket, "unfinished")
		}, func() { require.Value(bucket.Put(ctx, "overwritten", later))(s.t) })

		r := s.runRecover()
		s.conflictID(r.output, adminv2.MergeConflict, bucket.Bucket, "overwritten", adminv2.ConflictBothWritten)
		if want := "unfinished  (unfinished-upload)"; r.exitCode != exitPartial || !strings.Contains(r.output, want) {
			s.t.Errorf("got exit code %d, want %d and the line %q", r.exitCode, exitPartial, want)
		}
		s.expectExit(0, "--accept-loss")
		s.expectContent(bucket.Bucket, "overwritten", later)
	})
}
