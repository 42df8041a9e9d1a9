package upgrade

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/tests/features"
	"hangar.example/hangar.git/tests/harness"
)

// joinedMachine is a `hangar server` whose binary changes between starts.
type joinedMachine struct {
	*harness.Server
	t *testing.T
}

func newJoinedMachine(t *testing.T) *joinedMachine {
	return &joinedMachine{harness.NewServer(t, t.TempDir(), "HANGAR_CLUSTER_ADDR="+harness.FreeAddr(t), "HANGAR_ADMIN_TOKEN="+harness.AdminToken), t}
}

func (m *joinedMachine) launch(binary string, env []string, args ...string) {
	m.Stop()
	m.Binary = binary
	m.Launch(env, args...)
}

func (m *joinedMachine) restart(binary string, env ...string) {
	m.t.Helper()
	m.launch(binary, env, "server")
	m.Process.AwaitReady(require.Within(2 * time.Minute))
}

func (m *joinedMachine) awaitLevel(level, limit feature.Level) {
	m.t.Helper()
	require.Eventually(m.t, "the feature level settles", func() error {
		var s adminv2.ClusterStatus
		err := harness.AdminCall(m.Admin, http.MethodGet, "/v2/GetClusterStatus", nil, &s)
		if err == nil && (s.FeatureLevel != level || s.MaxFeatureLevel != limit || len(s.Outdated) > 0) {
			return fmt.Errorf("level %d with limit %d, want %d and %d; outdated: %v", s.FeatureLevel, s.MaxFeatureLevel, level, limit, s.Outdated)
		}
		return err
	}, require.Within(2*time.Minute))
}

// TestHeldLevelAllowsRollback returns a single server and a joined machine to release 1.0. Once the
// feature level has risen, that release exits with a message.
func TestHeldLevelAllowsRollback(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	const hold = "HANGAR_MAX_FEATURE_LEVEL=17"
	ctx := harness.Context(t)
	old := filepath.Join(released(t, "78a1c6f"), "hangar")
	current := harness.Bin(t, "hangar")
	a, b := newJoinedMachine(t), newJoinedMachine(t)
	a.restart(old, "HANGAR_DEFAULT_ACCESS_KEY="+harness.AccessKey, "HANGAR_DEFAULT_SECRET_KEY="+harness.SecretKey, "HANGAR_DEFAULT_BUCKET="+harness.Bucket)
	a.restart(current, hold)
	client := harness.SDK(a.S3)
	objects := map[string]string{"inline": "small", "body": strings.Repeat("body", 2000), "blocks": strings.Repeat("large", 1<<20)}
	for key, content := range objects {
		if _, err := client.PutObject(ctx, &s3.PutObjectInput{Bucket: new(harness.Bucket), Key: &key, Body: strings.NewReader(content)}); err != nil {
			t.Fatal(err)
		}
	}
	a.awaitLevel(feature.MinIO, feature.MinIO)
	a.Process.Kill() // the old release must also replay the new one's journal
	a.restart(old)
	for key, content := range objects {
		if err := features.CheckObject(ctx, client, harness.Bucket, key, []byte(content)); err != nil {
			t.Error(err)
		}
	}

	a.restart(current, hold)
	b.launch(current, nil, strings.Fields(harness.Command(t, nil, current, "invite", "--data", a.Dir))[1:]...)
	b.Process.AwaitReady(require.Within(2 * time.Minute))
	b.awaitLevel(feature.MinIO, feature.MinIO) // by the other machine's setting
	b.restart(old)
	b.restart(current)

	a.restart(current)
	b.awaitLevel(feature.Newest, 0)
	b.launch(old, nil, "server")
	if exit, err := b.Process.Wait(time.Minute); exit != 1 || !strings.Contains(b.Process.Output(), "newer version") {
		t.Errorf("release 1.0 does not refuse to start: exit code %d, %v", exit, err)
	}
}
