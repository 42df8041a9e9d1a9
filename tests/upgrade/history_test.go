package upgrade

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// The feature levels of releases 1.1 and 1.2.
const (
	level11 = 18
	level12 = 19
)

// historyFixtures maps each fixture to the levels of the releases that its store has run.
var historyFixtures = map[string][]int{
	release11 + "-history":                   {level11},
	release12 + "-history":                   {level12},
	release11 + "-" + release12 + "-history": {level11, level12},
}

// historyStore is a store whose application clones, erases and replicates under each release. The
// buckets and folders of a release carry its feature level in their names.
type historyStore struct {
	*job
	// good holds the time before the unwanted changes of each level.
	good map[int]string
}

func TestClonesAndHistoriesAcrossUpgrades(t *testing.T) {
	t.Parallel()
	for name, levels := range historyFixtures {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := historyStore{job: &job{t: t, dir: t.TempDir()}}
			readFixture(t, name, &s.good)
			s.start(harness.Bin(t, "hangar"), unpackFixture(t, name), newest)
			s.use(newest)

			for _, level := range append(levels, newest) {
				s.checkClone(level)
				s.checkRewind(level)
			}
		})
	}
}

// historyDuration keeps the versions of a fixture from expiring.
const historyDuration = "36500d"

func makeHistory(t *testing.T, name string, levels []int) {
	s := historyStore{job: &job{t: t, dir: t.TempDir()}, good: map[int]string{}}
	dir := t.TempDir()
	for i, level := range levels {
		s.start(hangarOf(t, map[int]string{level11: release11, level12: release12}[level]), dir, level)
		if i == 0 {
			s.run(0, `hangar key import staging-app "$SECRET" --name staging-app`)
			s.run(0, `echo '{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"arn:aws:s3:::staging-*"}]}' >policy`)
			s.run(0, "hangar key policy staging-app policy")
			s.run(0, "hangar bucket set test-bucket --history "+historyDuration)
			s.put("shared", "good")
		}
		s.use(level)
		s.server.Stop()
	}
	writeFixture(t, name, s.good)
	packFixture(t, name, dir)
}

// start starts a release, and waits for its feature level.
func (s historyStore) start(binary, dir string, level int) {
	s.server = startRelease(s.t, binary, dir)
	s.other = s.server
	storeOf(s.t, s.server).awaitLevel(harness.Context(s.t), level)
}

// use does the application's work under one release.
func (s historyStore) use(level int) {
	if level >= level12 {
		s.run(0, "hangar bucket set test-bucket --protected-history "+historyDuration)
	}
	s.clone(level)
	s.change(level)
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

func (s historyStore) clone(level int) {
	output := s.run(0, fmt.Sprintf("plain bucket clone test-bucket staging-%d", level))
	if level == newest && !strings.Contains(output, "staging-app") {
		s.t.Errorf("want staging-app among the readers, got:\n%s", output)
	}
}

// checkClone verifies that only the clone of release 1.2 refuses the key, as it did in that release.
func (s historyStore) checkClone(level int) {
	limited := level == level12
	if r := s.request("staging-app", "GET", fmt.Sprintf("staging-%d/shared", level), ""); (r.code != 0) != limited {
		s.t.Errorf("clone of level %d: got the status %d, want refused = %v", level, r.code, limited)
	}
	if info := s.run(0, fmt.Sprintf("plain bucket info staging-%d", level)); strings.Contains(info, "older keys") != limited {
		s.t.Errorf("clone of level %d: want the limit of older keys shown = %v, got:\n%s", level, limited, info)
	}
}

// change makes the changes that checkRewind takes back.
func (s historyStore) change(level int) {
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
	if level == newest { // earlier releases record too little about these changes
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

func (s historyStore) checkRewind(level int) {
	rewind := "plain bucket rewind test-bucket --yes --to " + s.good[level] + " --prefix "
	docs, erased := fmt.Sprintf("docs-%d/", level), fmt.Sprintf("erased-%d/", level)

	s.run(0, rewind+docs)
	for key, want := range map[string]any{"report": "good", "planted": nil, "scratch": nil, "trash": nil} {
		if got := s.request("root", "GET", "test-bucket/"+docs+key, "").value; got != want {
			s.t.Errorf("%s: got %v after the rewind, want %v", docs+key, got, want)
		}
	}

	if level >= level12 { // release 1.1 does not record erased objects
		if output := s.run(6, rewind+erased); !strings.Contains(output, erased+"file") {
			s.t.Errorf("want the name of the erased object, got:\n%s", output)
		}
	}
}
