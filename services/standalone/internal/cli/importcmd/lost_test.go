package importcmd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
)

func TestAnIncompleteCheckForLostCopiesIsReported(t *testing.T) {
	admin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"objects": [], "errors": ["node 12ab: no responders"]}`)
	}))
	defer admin.Close()

	var stderr strings.Builder
	cmd := &cobra.Command{}
	c := command.New(cmd)
	cmd.RunE = func(*cobra.Command, []string) error { return new(importer).checkLost(c, cmd) }
	cmd.SetErr(&stderr)
	cmd.SetArgs([]string{"--endpoint", admin.URL, "--token", "token"})
	require.NoError(t, cmd.ExecuteContext(t.Context()))

	if !strings.Contains(stderr.String(), "node 12ab: no responders") {
		t.Errorf("got %q, want a warning that names the node", stderr.String())
	}
}
