package e2e

import (
	"encoding/json"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

func TestUpgradeGivesMinIOsOpenIDUsersNoAccess(t *testing.T) {
	t.Parallel()
	issuer := startOpenID(t)
	request := url.Values{"Action": {"AssumeRoleWithWebIdentity"}, "WebIdentityToken": {signIn(t, issuer)}}
	dir := t.TempDir()

	// start runs the server once, exchanges the token, and returns the server's output.
	start := func(when string, want int, env ...string) string {
		t.Helper()
		env = append(env, "HOME="+t.TempDir(), "MINIO_IDENTITY_OPENID_CONFIG_URL="+issuer+".well-known/openid-configuration",
			"MINIO_IDENTITY_OPENID_CLIENT_ID="+openIDClient, "MINIO_IDENTITY_OPENID_ROLE_POLICY=readwrite")
		addr := harness.FreeAddr(t)
		p := harness.Run(t, env, harness.Bin(t, "hangar"), "minio", "server", dir, "--address", addr, "--console-address", harness.FreeAddr(t))
		defer p.Stop()
		p.AwaitHealthy("http://" + addr + "/minio/health/cluster")
		require.Until(t, "the notices of the start", func() bool { return strings.Contains(p.Output(), "Ctrl-C") })

		resp := require.Value(http.PostForm("http://"+addr, request))(t)
		defer resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("%s: got %s for the token, want %d", when, resp.Status, want)
		}
		return p.Output()
	}
	start("a new store", http.StatusOK)
	start("a restart", http.StatusOK)

	// Release 1.1 writes the file without this field.
	file := filepath.Join(dir, ".hangar", "credentials.json")
	var saved map[string]any
	require.NoError(t, json.Unmarshal(require.Value(os.ReadFile(file))(t), &saved))
	delete(saved, "minioOpenId")
	require.NoError(t, os.WriteFile(file, require.Value(json.Marshal(saved))(t), 0o600))

	const consent = "HANGAR_OIDC_ROLE_POLICY=readwrite"
	for _, when := range []string{"the upgrade", "a restart after the upgrade"} {
		if out := start(when, http.StatusForbidden); !strings.Contains(out, consent) {
			t.Errorf("%s: want the advice %s, got:\n%s", when, consent, out)
		}
	}
	start("with consent", http.StatusOK, consent)
}
