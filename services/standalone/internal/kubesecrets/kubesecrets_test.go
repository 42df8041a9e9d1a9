package kubesecrets

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone/internal/secrets"
)

// server is a fake Kubernetes API server for Secrets.
type server struct {
	mu      sync.Mutex
	secrets map[string]Secret // guarded by mu
	order   []string          // guarded by mu; the names in the order of their writes
	refuse  string            // guarded by mu; writes of this Secret fail
}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()

	fail := func(code int, message string) {
		w.WriteHeader(code)
		_ = json.NewEncoder(w).Encode(map[string]any{"kind": "Status", "message": message, "code": code})
	}
	if r.Header.Get("Authorization") != "Bearer me" {
		fail(http.StatusUnauthorized, "Unauthorized")
		return
	}

	name := strings.TrimPrefix(r.URL.Path, "/secrets/")
	has, there := s.secrets[name]
	if r.Method == http.MethodGet {
		if !there {
			fail(http.StatusNotFound, `secrets "`+name+`" not found`)
			return
		}
		_ = json.NewEncoder(w).Encode(has)
		return
	}

	var in Secret
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
		fail(http.StatusBadRequest, err.Error())
		return
	}

	name, _ = in.Metadata["name"].(string)
	has, there = s.secrets[name]
	version := 0
	switch {
	case name == s.refuse:
		fail(http.StatusForbidden, "forbidden")
		return
	case (r.Method == http.MethodPost) == there, there && in.Metadata["resourceVersion"] != has.Metadata["resourceVersion"]:
		fail(http.StatusConflict, "the object has been modified")
		return
	case there:
		version, _ = strconv.Atoi(has.Metadata["resourceVersion"].(string))
	}

	in.Metadata["resourceVersion"] = strconv.Itoa(version + 1)
	s.secrets[name], s.order = in, append(s.order, name)
	_ = json.NewEncoder(w).Encode(in)
}

func start(t *testing.T) (*server, *API) {
	t.Helper()
	s := &server{secrets: map[string]Secret{}}
	h := httptest.NewServer(s)
	t.Cleanup(h.Close)
	return s, &API{HTTP: h.Client(), URL: h.URL + "/secrets", Token: "me"}
}

func makeAll(dir string) error {
	return secrets.Make(secrets.Options{Dir: dir, Owner: -1, S3Endpoint: "http://hangar:3900"})
}

// TestSecretsMirrorADirectory: a second run finds the secrets that the first run created.
func TestSecretsMirrorADirectory(t *testing.T) {
	s, api := start(t)
	require.NoError(t, Update(t.Context(), api, "hangar", makeAll))
	if want := []string{"hangar-credentials", "hangar-nats", "hangar-admin", "hangar-meta", "hangar-blocks", "hangar-gateway", "hangar-s3"}; !slices.Equal(s.order, want) {
		t.Errorf("written are %v", s.order)
	}

	first := s.secrets["hangar-s3"].Data
	if len(first["AWS_SECRET_ACCESS_KEY"]) == 0 || string(first["AWS_ENDPOINT_URL"]) != "http://hangar:3900" {
		t.Errorf("the first key is %q", first)
	}

	password := string(s.secrets["hangar-meta"].Data["nats.password"])
	s.order = nil
	require.NoError(t, Update(t.Context(), api, "hangar", func(dir string) error {
		if b, err := os.ReadFile(filepath.Join(dir, "meta", "nats.password")); err != nil || string(b) != password {
			t.Errorf("the password is %q: %v", b, err)
		}
		return makeAll(dir)
	}))

	// The Secret of NATS changes, because the same passwords get new hashes.
	if want := []string{"hangar-nats"}; !slices.Equal(s.order, want) {
		t.Errorf("written again are %v", s.order)
	}
}

// TestInterruptedUpdateIsRepeated interrupts an update at each Secret in turn.
func TestInterruptedUpdateIsRepeated(t *testing.T) {
	for _, f := range folders {
		s, api := start(t)
		s.refuse = "hangar-" + f.name
		if err := Update(t.Context(), api, "hangar", makeAll); err == nil || !strings.Contains(err.Error(), "forbidden") {
			t.Errorf("without %s: %v", f.name, err)
		}

		s.refuse = ""
		require.NoError(t, Update(t.Context(), api, "hangar", makeAll))
		token := strings.TrimSpace(string(s.secrets["hangar-admin"].Data["admin.token"]))
		if !strings.Contains(string(s.secrets["hangar-credentials"].Data["credentials.json"]), `"`+token+`"`) {
			t.Errorf("after %s was refused operators have another token than the admin service", f.name)
		}

		for _, folder := range []string{"nats", "admin", "gateway"} {
			if got, want := s.secrets["hangar-"+folder].Data["ca.crt"], s.secrets["hangar-credentials"].Data["ca.crt"]; string(got) != string(want) {
				t.Errorf("after %s was refused %s trusts another authority", f.name, folder)
			}
		}
	}
}

func TestConcurrentChangeIsNotOverwritten(t *testing.T) {
	s, api := start(t)
	require.NoError(t, Update(t.Context(), api, "hangar", makeAll))
	err := Update(t.Context(), api, "hangar", func(dir string) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.secrets["hangar-nats"].Metadata["resourceVersion"] = "7"
		return makeAll(dir)
	})
	if err == nil || !strings.Contains(err.Error(), "has been modified") {
		t.Errorf("the update says %v", err)
	}
}

func TestFailedChangeStoresNothing(t *testing.T) {
	s, api := start(t)
	no := errors.New("no")
	if err := Update(t.Context(), api, "hangar", func(string) error { return no }); !errors.Is(err, no) || len(s.secrets) > 0 {
		t.Errorf("%v, and %d Secrets", err, len(s.secrets))
	}
}
