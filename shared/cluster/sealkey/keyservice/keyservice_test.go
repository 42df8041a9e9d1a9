package keyservice_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/cluster/sealkey/keyservice"
)

// standIn starts a fake KES and Vault server that has the key "hangar" and requires a client
// certificate. The fake server encrypts by reversing the bytes. tests/e2e has the test with a real
// Vault.
func standIn(t *testing.T) keyservice.Config {
	t.Helper()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var in struct{ Plaintext, Ciphertext []byte }
		json.NewDecoder(r.Body).Decode(&in)
		slices.Reverse(in.Plaintext)
		slices.Reverse(in.Ciphertext)
		out := map[string][]byte{"ciphertext": in.Plaintext, "plaintext": in.Ciphertext}

		switch r.URL.Path {
		case "/v1/key/encrypt/hangar", "/v1/key/decrypt/hangar", "/v1/key/encrypt/forgetful":
			json.NewEncoder(w).Encode(out)
		case "/v1/team/transit/encrypt/hangar", "/v1/team/transit/decrypt/hangar":
			if r.Header.Get("X-Vault-Token") != "token" {
				http.Error(w, `{"errors":["permission denied"]}`, http.StatusForbidden)
				return
			}
			json.NewEncoder(w).Encode(map[string]any{"data": out})
		default:
			http.Error(w, `{"message":"key does not exist"}`, http.StatusNotFound)
		}
	}))

	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	server.StartTLS()
	t.Cleanup(server.Close)

	write := func(kind string, der []byte) string {
		name := filepath.Join(t.TempDir(), "file.pem")
		if err := os.WriteFile(name, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}

	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}

	cert := write("CERTIFICATE", server.Certificate().Raw)
	return keyservice.Config{
		KESAddr: server.URL, VaultAddr: server.URL, VaultToken: "token", VaultMount: "team/transit", CA: cert, Cert: cert, Key: write("PRIVATE KEY", key),
	}
}

func TestWrappedKeyRoundTrip(t *testing.T) {
	c, k := standIn(t), sealkey.New()
	for _, service := range []string{sealkey.KES, sealkey.Vault} {
		wrapped, err := c.Wrap(t.Context(), service, "hangar", k)
		if err != nil {
			t.Fatal(err)
		}

		c.Keys = "# a comment\n" + wrapped.Text() + "\n"
		lines, err := c.Lines()
		if err != nil || len(lines) != 1 || lines[0].Key != nil {
			t.Fatalf("got %v, %v; want one line without a key", lines, err)
		}
		if back, err := c.Unwrap(t.Context(), lines[0]); err != nil || back != k {
			t.Errorf("%s: %v", service, err)
		}

		lines[0].ID = sealkey.New().ID()
		if _, err := c.Unwrap(t.Context(), lines[0]); err == nil {
			t.Errorf("%s: one key passes for another", service)
		}
		if _, err := (&keyservice.Config{Keys: c.Keys}).Lines(); err == nil || !strings.Contains(err.Error(), "_ADDR") {
			t.Errorf("%s without an address: %v", service, err)
		}
	}
}

func TestRefusalsNameTheCause(t *testing.T) {
	good := standIn(t)
	noToken, noCert, noCA := good, good, good
	noToken.VaultToken, noCert.Cert, noCert.Key, noCA.CA = "", "", "", ""
	for _, c := range []struct {
		config              keyservice.Config
		service, name, want string
	}{
		{good, sealkey.KES, "other", "key does not exist"},
		{good, sealkey.KES, "forgetful", "does not decrypt"},
		{good, sealkey.KES, "../hangar", "cannot be the name"},
		{noToken, sealkey.Vault, "hangar", "permission denied"},
		{noCert, sealkey.KES, "hangar", "does not encrypt"},
		{noCA, sealkey.KES, "hangar", "certificate"},
	} {
		if _, err := c.config.Wrap(t.Context(), c.service, c.name, sealkey.New()); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v, want %q", err, c.want)
		}
	}
}
