package apply_test

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone"
	"hangar.example/hangar.git/shared/runtime/config"
)

// applyFileEnv writes a file beside app.secret, and returns the setting that applies it at start.
func applyFileEnv(t *testing.T, text string) string {
	t.Helper()
	dir := t.TempDir()
	for name, content := range map[string]string{"hangar.yaml": "keys: {app: {secret: {file: app.secret}}}\n" + text, "app.secret": firstSecret + "\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return "HANGAR_APPLY_FILE=" + filepath.Join(dir, "hangar.yaml")
}

func TestStartAppliesTheFileAndRetriesTargets(t *testing.T) {
	t.Parallel()
	far := start(t)
	near := start(t, applyFileEnv(t, `buckets:
  photos:
    permissions: {app: [write]}
    versioning: Enabled
    replication: {far: {url: `+far.access.S3Endpoint+`/copy, accessKeyId: app, secret: {file: app.secret}}}`))
	near.expectS3(200, "app", firstSecret, http.MethodPut, "photos/cat")
	far.apply(appKey+"buckets: {copy: {permissions: {app: [read, write]}}}", plain)
	require.Until(t, "the copy", func() bool {
		status, _ := far.s3("app", firstSecret, http.MethodHead, "copy/cat")
		return status == 200
	}, require.Within(2*time.Minute))
}

func TestStartRefusesAnInvalidFile(t *testing.T) {
	t.Parallel()
	var cfg standalone.Config
	if err := config.Parse(&cfg, []string{applyFileEnv(t, "buckets: {photos: {maxBytes: lots}}")}); err != nil {
		t.Fatal(err)
	}
	cfg.Dir, cfg.Out = filepath.Join(t.TempDir(), "data"), io.Discard
	if err := standalone.Run(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), "hangar.yaml:2:30: buckets.photos.maxBytes") {
		t.Errorf("the start ended with %v", err)
	}
	if _, err := os.Stat(cfg.Dir); !os.IsNotExist(err) {
		t.Errorf("the data directory was created: %v", err)
	}
}
