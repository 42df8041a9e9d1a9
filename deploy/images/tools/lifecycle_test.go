package main

import (
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestImportRefusesAMistypedFilter(t *testing.T) {
	store := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("got the request %s %s, want none", r.Method, r.URL)
	}))
	defer store.Close()

	for _, filter := range []string{`"Filter": {"Prefx": "tmp/"}`, `"Filters": {"Prefix": "tmp/"}`, `"Filter": {"And": {"Tag": {"Key": "a"}}}`} {
		mc := exec.CommandContext(t.Context(), filepath.Join(links(t), "mc"), "ilm", "rule", "import", "s/photos")
		mc.Env = []string{"HOME=" + t.TempDir(), "MC_HOST_s=" + strings.Replace(store.URL, "//", "//user:password@", 1)}
		mc.Stdin = strings.NewReader(`{"Rules": [{"ID": "tmp", "Status": "Enabled", "Expiration": {"Days": 1}, ` + filter + `}]}`)
		if out, err := mc.CombinedOutput(); err == nil || !strings.Contains(string(out), "unknown field") {
			t.Errorf("%s: got %v, %s; want a refusal of the field", filter, err, out)
		}
	}
}
