package e2e

import (
	"net"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestStoredDefaultPasswordIsNotExposed gives a store MinIO's default password on loopback, and then
// tries to serve it on all interfaces.
func TestStoredDefaultPasswordIsNotExposed(t *testing.T) {
	t.Parallel()
	hangar := harness.Bin(t, "hangar")
	dir := t.TempDir()
	addr := harness.FreeAddr(t)
	env := []string{"HOME=" + t.TempDir(), "HANGAR_K2V_ADDR=", "HANGAR_WEB_ADDR=", "HANGAR_ADMIN_ADDR=" + harness.FreeAddr(t)}

	p := harness.Run(t, env, hangar, "minio", "server", dir, "--address", addr)
	p.AwaitHealthy("http://" + addr + "/minio/health/cluster")
	require.Value(harness.SDKWithKey("http://"+addr, "minioadmin", "minioadmin").ListBuckets(t.Context(), nil))(t)
	p.Stop()

	_, port, err := net.SplitHostPort(addr)
	require.NoError(t, err)
	env = append(env, "HANGAR_S3_ADDR=:"+port)
	for advice, args := range map[string][]string{
		"set MINIO_ROOT_USER":          {"minio", "server", dir},
		"hangar key rotate minioadmin": {"server", "--data", filepath.Join(dir, ".hangar")},
	} {
		out, err := harness.TryCommand(t, env, hangar, args...)
		if err == nil || !strings.Contains(out+err.Error(), advice) {
			t.Errorf("%s: got %v, want a refusal with %q:\n%s", args[0], err, advice, out)
		}
	}
}
