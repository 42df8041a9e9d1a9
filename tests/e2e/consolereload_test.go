package e2e

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/consoletest"
	"hangar.example/hangar.git/tests/harness"
)

func TestConsoleRetriesAFailedModule(t *testing.T) {
	t.Parallel()
	admin := httputil.NewSingleHostReverseProxy(require.Value(url.Parse(sharedServer(t).Admin))(t))
	var failed atomic.Bool
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/console/audit.js" && !failed.Swap(true) {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		admin.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)

	b := consoletest.Open(t)
	b.SignIn(proxy.URL, harness.AdminToken)
	b.Press("Audit log")
	b.Shows("The page could not be loaded")
	b.Leave(`(await find('button', 'Try again')).click();`, "main h1")
	if got := b.Eval(`return document.querySelector('h1').innerText;`); got != "Audit log" {
		t.Errorf("the page after Try again: got %q, want the audit log", got)
	}
}
