package e2e

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync/atomic"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestVaultTokenIsRenewed starts a server with an expired Vault token, and then replaces the token
// file as Vault Agent does.
func TestVaultTokenIsRenewed(t *testing.T) {
	t.Parallel()
	var valid atomic.Value
	valid.Store("first")
	vault := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var in struct{ Plaintext, Ciphertext string }
		if r.Header.Get("X-Vault-Token") != valid.Load() || json.NewDecoder(r.Body).Decode(&in) != nil {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		json.NewEncoder(w).Encode(map[string]any{"data": map[string]string{"ciphertext": in.Plaintext, "plaintext": in.Ciphertext}})
	}))
	t.Cleanup(vault.Close)
	home, ctx := t.TempDir(), harness.Context(t)
	key, token := filepath.Join(home, "seal.key"), filepath.Join(home, "token")
	writeFile(t, token, []byte("first\n"))
	settings := []string{"HANGAR_SEAL_VAULT_ADDR=" + vault.URL, "HANGAR_SEAL_VAULT_TOKEN_FILE=" + token}
	harness.Command(t, settings, harness.Bin(t, "hangar"), "seal", "key", "new", key, "--vault", "hangar")
	s := harness.Start(t, append(settings, "HANGAR_SEAL_KEY_FILE="+key)...)
	c := harness.SDK(s.S3)
	require.NoError(t, put(ctx, c, "k", []byte("content")))

	valid.Store("second")
	restartLockedOut(s, s.Env)
	if _, err := get(ctx, c, "k"); code(err) != "KMS.NotFoundException" {
		t.Errorf("with the expired token: %v", err)
	}
	writeFile(t, token, []byte("second\n"))
	require.Eventually(t, "the object is readable without a restart", func() error { _, err := get(ctx, c, "k"); return err })
}
