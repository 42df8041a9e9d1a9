package upgrade

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/tests/harness"
)

// historyStore is a store whose application clones, erases and replicates under each release. The
// buckets and folders of a release carry its feature level in their names.
type historyStore struct {
	*job
	// good holds the time before the unwanted changes of each level.
	good map[feature.Level]string
}

func TestClonesAndHistoriesAcrossUpgrades(t *testing.T) {
	t.Parallel()
	for name, levels := range map[string][]feature.Level{
		"1.1":         {feature.Rewind, feature.Newest},
		"1.2":         {feature.ProtectedHistory, feature.Newest},
		"1.1 and 1.2": {feature.Rewind, feature.ProtectedHistory, feature.Newest},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := historyStore{job: &job{t: t, dir: t.TempDir()}, good: map[feature.Level]string{}}
			for _, level := range levels {
				s.runRelease(level)
				s.clone(level)
				s.change(level)
			}
			for _, level := range levels {
				s.checkClone(level)
				s.checkRewind(level)
			}
		})
	}
}

// runRelease starts or upgrades the store, and waits for the release's feature level.
func (s historyStore) runRelease(level feature.Level) {
	binary := map[feature.Level]string{
		feature.Rewind:           filepath.Join(released(s.t, release11), "hangar"),
		feature.ProtectedHistory: filepath.Join(released(s.t, previous), "hangar"),
		feature.Newest:           harness.Bin(s.t, "hangar"),
	}[level]

	if s.server == nil {
		s.server = startRelease(s.t, binary, s.t.TempDir())
		s.other = s.server
		s.run(0, `hangar key import staging-app "$SECRET" --name staging-app`)
		s.run(0, `echo '{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"arn:aws:s3:::staging-*"}]}' >policy`)
		s.run(0, "hangar key policy staging-app policy")
		s.run(0, "hangar bucket set test-bucket --history 30d")
		s.put("shared", "good")
	} else {
		s.server.Stop()
		s.server.Binary = binary
		s.server.Restart()
		s.server.Process.AwaitReady()
	}

	require.Until(s.t, "the feature level rises", func() bool {
		var status adminv2.ClusterStatus
		s.server.AdminCall("GET", "/v2/GetClusterStatus", nil, &status)
		return status.FeatureLevel == level
	}, require.Within(2*time.Minute))
	if level >= feature.ProtectedHistory {
		s.run(0, "hangar bucket set test-bucket --protected-history 30d")
	}
}

func (s historyStore) run(code int, command string) string {
	s.t.Helper()
	r, output := s.shell(command)
	if r.code != code {
		s.t.Fatalf("%s: got the exit code %d, want %d\n%s", command, r.code, code, r.text)
	}
	return output
}

func (s historyStore) put(key, content string) (versionID *string) {
	in := &s3.PutObjectInput{Bucket: new(harness.Bucket), Key: &key, Body: strings.NewReader(content), Tagging: new("a=1")}
	return require.Value(harness.SDK(s.server.S3).PutObject(harness.Context(s.t), in))(s.t).VersionId
}

func (s historyStore) clone(level feature.Level) {
	output := s.run(0, fmt.Sprintf("plain bucket clone test-bucket staging-%d", level))
	if level == feature.Newest && !strings.Contains(output, "staging-app") {
		s.t.Errorf("want staging-app among the readers, got:\n%s", output)
	}
}

// checkClone verifies that only the clone of release 1.2 refuses the key, as it did in that release.
func (s historyStore) checkClone(level feature.Level) {
	limited := level == feature.ProtectedHistory
	if r := s.request("staging-app", "GET", fmt.Sprintf("staging-%d/shared", level), ""); (r.code != 0) != limited {
		s.t.Errorf("clone of level %d: got the status %d, want refused = %v", level, r.code, limited)
	}
	if info := s.run(0, fmt.Sprintf("plain bucket info staging-%d", level)); strings.Contains(info, "older keys") != limited {
		s.t.Errorf("clone of level %d: want the limit of older keys shown = %v, got:\n%s", level, limited, info)
	}
}

// change makes the changes that checkRewind takes back.
func (s historyStore) change(level feature.Level) {
	ctx, client, bucket := harness.Context(s.t), harness.SDK(s.server.S3), new(harness.Bucket)
	remove := func(key string, id *string, options ...func(*s3.Options)) {
		require.Value(client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: bucket, Key: &key, VersionId: id}, options...))(s.t)
	}
	docs, erased := fmt.Sprintf("docs-%d/", level), fmt.Sprintf("erased-%d/", level)

	s.put(docs+"report", "good")
	s.put(docs+"trash", "old")
	remove(docs+"trash", nil)
	remove(docs+"scratch", s.put(docs+"scratch", "before"))
	id := s.put(erased+"file", "good")
	s.good[level] = time.Now().UTC().Format("20060102T150405,000000Z")

	remove(erased+"file", id)
	remove(docs+"scratch", s.put(docs+"scratch", "after"))
	if level == feature.Newest { // earlier releases record too little about these changes
		tags := &types.Tagging{TagSet: []types.Tag{{Key: new("a"), Value: new("1")}}}
		require.Value(client.PutObjectTagging(ctx, &s3.PutObjectTaggingInput{Bucket: bucket, Key: new(docs + "report"), Tagging: tags}))(s.t)
		s.run(0, "hangar object restore test-bucket "+docs+"trash")
	}

	remove(docs+"report", new("5f3c09ae-0000-4000-8000-000000000001"), s3.WithAPIOptions(
		smithyhttp.SetHeaderValue("x-minio-source-replication-request", "true"),
		smithyhttp.SetHeaderValue("x-minio-source-deletemarker", "true"),
		smithyhttp.SetHeaderValue("x-minio-source-mtime", "2099-01-01T00:00:00Z"),
	))
	s.put(docs+"report", "bad")
	s.put(docs+"planted", "bad")
}

func (s historyStore) checkRewind(level feature.Level) {
	rewind := "plain bucket rewind test-bucket --yes --to " + s.good[level] + " --prefix "
	docs, erased := fmt.Sprintf("docs-%d/", level), fmt.Sprintf("erased-%d/", level)

	s.run(0, rewind+docs)
	for key, want := range map[string]any{"report": "good", "planted": nil, "scratch": nil, "trash": nil} {
		if got := s.request("root", "GET", "test-bucket/"+docs+key, "").value; got != want {
			s.t.Errorf("%s: got %v after the rewind, want %v", docs+key, got, want)
		}
	}

	if level >= feature.ProtectedHistory { // release 1.1 does not record erased objects
		if output := s.run(6, rewind+erased); !strings.Contains(output, erased+"file") {
			s.t.Errorf("want the name of the erased object, got:\n%s", output)
		}
	}
}
