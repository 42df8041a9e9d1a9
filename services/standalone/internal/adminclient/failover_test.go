package adminclient

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func TestFailover(t *testing.T) {
	serve := func(handler http.HandlerFunc) string {
		s := httptest.NewServer(handler)
		t.Cleanup(s.Close)
		return s.URL
	}
	status := func(code int) string {
		return serve(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) })
	}
	var calls atomic.Int64
	second := serve(func(http.ResponseWriter, *http.Request) { calls.Add(1) })
	crashing := serve(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	stopped := httptest.NewServer(nil)
	stopped.Close()

	for _, c := range []struct {
		name, first, method string
		failsOver           bool
	}{
		{"a change skips a stopped process", stopped.URL, http.MethodPost, true},
		{"a change skips a failed handshake", "https://" + hangUp(t), http.MethodPost, true},
		{"a query is repeated after a crash", crashing, http.MethodGet, true},
		{"a change is not repeated after a crash", crashing, http.MethodPost, false},
		{"a query is repeated after 503", status(http.StatusServiceUnavailable), http.MethodGet, true},
		{"a change is not repeated after 503", status(http.StatusServiceUnavailable), http.MethodPost, false},
		{"a refusal is final", status(http.StatusForbidden), http.MethodGet, false},
	} {
		calls.Store(0)
		client := require.Value(Access{Endpoint: c.first, Fallbacks: second, Token: "t"}.Client())(t)
		request := Request{Method: c.method, Operation: "Operation"}
		_, err := client.Call(t.Context(), request)
		if (err == nil) != c.failsOver || (calls.Load() == 1) != c.failsOver {
			t.Errorf("%s: got error %v and %d calls of the second process", c.name, err, calls.Load())
		}

		if IsUnreachable(err) {
			if _, err := client.Call(t.Context(), request); err != nil {
				t.Errorf("%s: want the next call at the second process, got %v", c.name, err)
			}
		}
	}
}

func TestClientFollowsTheTokenFile(t *testing.T) {
	echo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Token", r.Header.Get("Authorization"))
	}))
	defer echo.Close()
	file := filepath.Join(t.TempDir(), "token")
	require.NoError(t, os.WriteFile(file, []byte("old\n"), 0o600))
	t.Setenv("HANGAR_ADMIN_TOKEN_FILE", file)
	access := require.Value(Find(Given{Access: Access{Endpoint: echo.URL}}, []string{"HANGAR_ADMIN_TOKEN_FILE=" + file}))(t)
	client := require.Value(access.Client())(t)

	require.NoError(t, os.WriteFile(file, []byte("new\n"), 0o600))
	_, header, err := client.Raw(t.Context(), Request{Method: http.MethodGet, Operation: "Operation"})
	require.NoError(t, err)
	if got := header.Get("Token"); got != "Bearer new" {
		t.Errorf("got %q, want the new token", got)
	}
}

func TestConsoleIsAtTheProcessThatAnswered(t *testing.T) {
	running := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer running.Close()
	stopped := httptest.NewServer(nil)
	stopped.Close()

	client := require.Value(Access{Endpoint: stopped.URL, Fallbacks: running.URL, Token: "t"}.Client())(t)
	require.Value(client.Call(t.Context(), Request{Method: http.MethodGet, Operation: "Operation"}))(t)
	if got, want := client.Console(t.Context(), new(strings.Builder)), running.URL+"/console/"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
