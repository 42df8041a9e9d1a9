package upgrade

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/fleet"
)

// The commits of the releases, which also name their fixtures.
const (
	release01 = "b78d760"
	release02 = "5c23a19"
	release03 = "aa9e205"
	release10 = "78a1c6f"
	release11 = "3e6f5fd"
	release12 = "2e5954f"
	release13 = "b32bda5"
)

// Two stores of release 1.3 are still at feature level 19.
const (
	// heldStore is a single server with HANGAR_MAX_FEATURE_LEVEL=19.
	heldStore = release13 + "-held"
	// degradedCluster has separate processes. The storage nodes of its third zone died under release 1.2.
	degradedCluster = release13 + "-degraded"
)

// releasesWithBackups lacks release 0.1, which had no backup command.
var releasesWithBackups = []string{release02, release03, release10, release11, release12, release13}

// betweenBackups is the object that only the second backup of a fixture has.
var betweenBackups = map[string]int{loaded + "between-backups": 5000}

// The type `said` holds a release's API responses about its stored data.
type said struct {
	Facts facts `json:"facts"`
	// Load holds the writes that were acknowledged before the server was killed: see store.load.
	Load map[string]int `json:"load"`
}

// unpackFixture extracts the files of a fixture into a new directory.
func unpackFixture(t *testing.T, name string) (dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "data")
	require.NoError(t, unpack("testdata/"+name+".tar.gz", dir))
	return dir
}

// readFixture decodes the JSON file of a fixture.
func readFixture(t *testing.T, name string, into any) {
	t.Helper()
	require.NoError(t, json.Unmarshal(require.Value(os.ReadFile("testdata/"+name+".json"))(t), into))
}

func readResponses(t *testing.T, name string) (want said) {
	t.Helper()
	readFixture(t, name, &want)
	if len(want.Facts) < 30 || len(want.Load) < 10 {
		t.Fatalf("%s has %d facts and a load of %d", name, len(want.Facts), len(want.Load))
	}
	return want
}

func storeOf(t *testing.T, server *harness.Server) *store {
	return &store{t: t, s3: server.S3, k2v: server.K2V, admin: server.Admin}
}

// TestReleasedDataOpens checks that a data directory left by a killed server of an earlier
// release opens with all its data, on the first start and again on the second.
func TestReleasedDataOpens(t *testing.T) {
	t.Parallel()
	for _, name := range append([]string{release01, heldStore}, releasesWithBackups...) {
		t.Run(name, func(t *testing.T) {
			want := readResponses(t, name)
			ctx := harness.Context(t)
			server := harness.StartOn(t, unpackFixture(t, name))
			s := storeOf(t, server)
			for _, start := range []string{"the first start", "the second start"} {
				s.compare(ctx, start, want)
				s.awaitLevel(ctx, newest) // the control state now has the current format
				server.Kill()
				server.Restart()
			}
			s.goOn(ctx)
		})
	}
}

// TestReleasedBackupsRestore restores the second backup that each release made of its stored data into
// a new store, which then continues these backups.
func TestReleasedBackupsRestore(t *testing.T) {
	t.Parallel()
	for _, commit := range releasesWithBackups {
		t.Run(commit, func(t *testing.T) {
			want := readResponses(t, commit)
			maps.Copy(want.Load, betweenBackups)
			location := unpackFixture(t, commit+"-backup")

			server, got := restore(t, harness.Bin(t, "hangar"), location, want.Facts)
			for _, wrong := range want.Facts.backedUpBy(t, commit).differences(got.backedUpBy(t, commit)) {
				t.Error(wrong)
			}
			storeOf(t, server).compareLoad(harness.Context(t), want.Load)
			server.Hangar("promote")
			server.Hangar("backup", location, "--verify")
		})
	}
}

// restore restores a backup into a new server. It describes the store, without the key, bucket and token
// that this server created for itself, unless the source had them too.
func restore(t *testing.T, binary, location string, source facts) (*harness.Server, facts) {
	t.Helper()
	server := harness.NewServer(t, t.TempDir(), "HANGAR_ADMIN_TOKEN="+harness.AdminToken)
	server.Binary = binary
	server.Launch(nil, "server").AwaitReady()
	s := storeOf(t, server)
	own := s.describeAccess()
	server.Hangar("restore", location)

	got := s.look(harness.Context(t))
	maps.DeleteFunc(got, func(name string, _ json.RawMessage) bool { return own[name] != nil && source[name] == nil })
	return server, got
}

// TestClusterWithDeadNodesOpens checks that nodes which will never return do not delay an upgrade.
func TestClusterWithDeadNodesOpens(t *testing.T) {
	t.Parallel()
	ctx := harness.Context(t)
	c := startDegradedCluster(t, filepath.Dir(harness.Bin(t, "hangar")), nil)
	s := clusterStore(ctx, t, c)

	s.compare(ctx, "the first start", readResponses(t, degradedCluster))
	s.goOn(ctx)
}

// startDegradedCluster starts the surviving processes of degradedCluster, and does not wait for them.
func startDegradedCluster(t *testing.T, bin string, env map[string][]string) *fleet.Fleet {
	t.Helper()
	c := fleet.New(t, fleet.Options{Bin: bin, Dir: unpackFixture(t, degradedCluster), Env: env})
	require.NoError(t, c.Brokers("zone-1"))
	for _, name := range []string{"admin-1", "meta-1", "meta-2", "blocks-1", "blocks-2", "gateway-1"} {
		service, zone, _ := strings.Cut(name, "-")
		require.NoError(t, c.Add(name, service, "zone-"+zone))
	}
	return c
}

// clusterStore waits until all processes serve, and returns the endpoints of the last gateway and admin process.
func clusterStore(ctx context.Context, t *testing.T, c *fleet.Fleet) *store {
	t.Helper()
	s := &store{t: t}
	for _, m := range c.Members() {
		require.NoError(t, c.AwaitHealthy(ctx, m.Name))
		switch m.Service {
		case fleet.Admin:
			s.admin = m.API
		case fleet.Gateway:
			s.s3, s.k2v = m.API, m.K2V
		}
	}
	return s
}

// compare reports each difference between the store and a release's responses.
func (s *store) compare(ctx context.Context, when string, want said) {
	s.t.Helper()
	for _, wrong := range want.Facts.differences(s.look(ctx)) {
		s.t.Errorf("%s: %s", when, wrong)
	}
	s.compareLoad(ctx, want.Load)
}

func (s *store) compareLoad(ctx context.Context, load map[string]int) {
	s.t.Helper()
	c := s.client()
	for key, size := range load {
		out, err := c.GetObject(ctx, &s3.GetObjectInput{Bucket: aws.String(harness.Bucket), Key: &key})
		if err != nil {
			s.t.Errorf("%s: %v", key, err)
			continue
		}
		b, err := io.ReadAll(out.Body)
		if err = errors.Join(err, out.Body.Close()); err != nil || sha256.Sum256(b) != sha256.Sum256(body(size, size)) {
			s.t.Errorf("%s is %d bytes and not as it was: %v", key, len(b), err)
		}
	}
}

// newest is the feature level that an upgraded cluster must reach.
const newest = int(feature.Newest)

func (s *store) awaitLevel(ctx context.Context, want int) {
	s.t.Helper()
	require.Eventually(s.t, fmt.Sprint("feature level ", want), func() error {
		var status struct {
			Level    int      `json:"featureLevel"`
			Outdated []string `json:"outdated"`
		}
		s.call("GET", "GetClusterStatus", nil, &status)
		return require.That(status.Level == want, "got %d; outdated: %v", status.Level, status.Outdated)
	}, require.During(ctx))
}

// goOn completes a multipart upload that the earlier release began.
func (s *store) goOn(ctx context.Context) {
	s.t.Helper()
	c := s.client()
	in := &s3.ListPartsInput{Bucket: aws.String(harness.Bucket), Key: aws.String("unfinished")}
	uploads, err := c.ListMultipartUploads(ctx, &s3.ListMultipartUploadsInput{Bucket: in.Bucket})
	if err != nil || len(uploads.Uploads) != 1 {
		s.t.Fatalf("got %+v, %v; want one upload", uploads, err)
	}

	in.UploadId = uploads.Uploads[0].UploadId
	parts, err := c.ListParts(ctx, in)
	if err != nil {
		s.t.Fatal(err)
	}

	var done types.CompletedMultipartUpload
	for _, p := range parts.Parts {
		done.Parts = append(done.Parts, types.CompletedPart{PartNumber: p.PartNumber, ETag: p.ETag, ChecksumSHA256: p.ChecksumSHA256})
	}

	if _, err := c.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{Bucket: in.Bucket, Key: in.Key, UploadId: in.UploadId, MultipartUpload: &done}); err != nil {
		s.t.Fatal(err)
	}
	now := s.look(ctx)
	if f := (facts{"parts": now["object "+*in.Bucket+"/parts"]}); !bytes.Contains(now["object "+*in.Bucket+"/unfinished"], []byte(`"size":5255225`)) || f["parts"] == nil {
		s.t.Errorf("completed: %s", now["object "+*in.Bucket+"/unfinished"])
	}
}
