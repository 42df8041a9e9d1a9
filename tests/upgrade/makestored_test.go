package upgrade

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/consistency"
	"hangar.example/hangar.git/tests/harness"
)

// TestMakeStored writes the fixtures in testdata. Its subtests are named like the fixtures, and need the
// binaries of their releases:
//
//	tests/released.sh COMMIT...
//	HANGAR_TEST_MAKE_STORED=yes go test ./tests/upgrade -run 'TestMakeStored/^NAME$'
func TestMakeStored(t *testing.T) {
	t.Parallel()
	if os.Getenv("HANGAR_TEST_MAKE_STORED") == "" {
		t.Skip("HANGAR_TEST_MAKE_STORED is not set")
	}

	for _, commit := range append([]string{release01}, releasesWithBackups...) {
		t.Run(commit, func(t *testing.T) { makeServer(t, commit, startRelease(t, hangarOf(t, commit), t.TempDir())) })
	}
	for _, commit := range releasesWithBackups {
		t.Run(commit+"-backup", func(t *testing.T) { makeBackups(t, commit) })
	}
	t.Run(heldStore, func(t *testing.T) {
		dir := t.TempDir()
		startRelease(t, hangarOf(t, release12), dir).Stop()
		makeServer(t, heldStore, startRelease(t, hangarOf(t, release13), dir, "HANGAR_MAX_FEATURE_LEVEL=19"))
	})
	t.Run(degradedCluster, makeDegradedCluster)

	t.Run(destinationsOf12, makeDestinations)
	t.Run(minioOf11, makeMinIOOf11)
	t.Run(minioOf12, makeMinIOOf12)
	t.Run(minioOfBoth, makeMinIOOfBoth)
	for name, levels := range historyFixtures {
		t.Run(name, func(t *testing.T) { makeHistory(t, name, levels) })
	}
}

// hangarOf returns the path of a release's main binary.
func hangarOf(t *testing.T, commit string) string {
	t.Helper()
	return filepath.Join(released(t, commit), "hangar")
}

func packFixture(t *testing.T, name, dir string) {
	t.Helper()
	require.NoError(t, pack(dir, "testdata/"+name+".tar.gz"))
}

func writeFixture(t *testing.T, name string, value any) {
	t.Helper()
	text := require.Value(json.MarshalIndent(value, "", " "))(t)
	require.NoError(t, os.WriteFile("testdata/"+name+".json", append(text, '\n'), 0o644))
}

// fillAndKill fills a store, kills it under load, and records its responses.
func (s *store) fillAndKill(ctx context.Context, name string, kill func()) {
	s.fill(ctx)
	if name != release01 {
		s.fillVersions(ctx)
	}

	out := said{Facts: s.look(ctx)}
	out.Load = s.load(ctx, kill)
	writeFixture(s.t, name, out)
}

func makeServer(t *testing.T, name string, server *harness.Server) {
	storeOf(t, server).fillAndKill(harness.Context(t), name, server.Kill)
	packFixture(t, name, server.Dir)
}

// makeBackups backs a release's stored data up twice, so that the second backup depends on the first.
func makeBackups(t *testing.T, commit string) {
	server := startRelease(t, hangarOf(t, commit), unpackFixture(t, commit))
	location := t.TempDir()
	server.Hangar("backup", location, "--new")

	for key, size := range betweenBackups {
		in := &s3.PutObjectInput{Bucket: new(harness.Bucket), Key: &key, Body: bytes.NewReader(body(size, size))}
		require.Value(harness.SDK(server.S3).PutObject(t.Context(), in))(t)
	}
	server.Hangar("backup", location)
	packFixture(t, commit+"-backup", location)
}

func makeDegradedCluster(t *testing.T) {
	ctx := harness.Context(t)
	c := require.Value(consistency.Start(t, consistency.Shape{Meta: 3, Blocks: 3, Gateways: 1, Bin: released(t, release12)}))(t)
	clusterStore(ctx, t, c).awaitLevel(ctx, 19)
	require.NoError(t, c.Remove("meta-3"))
	require.NoError(t, c.Remove("blocks-3"))
	for _, m := range c.Members() {
		require.NoError(t, replace(ctx, c, m.Name, released(t, release13)))
	}

	s := clusterStore(ctx, t, c)
	s.fillAndKill(ctx, degradedCluster, func() {
		s.awaitLevel(ctx, 19)
		for _, m := range c.Members() {
			require.NoError(t, c.Kill(m.Name))
		}
	})

	dir := filepath.Dir(c.Members()[0].Dir)
	for _, m := range c.Members() {
		require.NoError(t, os.Remove(filepath.Join(dir, m.Name+".log")))
	}
	packFixture(t, degradedCluster, dir)
}
