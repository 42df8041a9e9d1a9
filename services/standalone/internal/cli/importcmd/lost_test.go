package importcmd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/cli/command"
)

func TestAnIncompleteCheckForLostCopiesFailsTheImport(t *testing.T) {
	admin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"objects": [], "errors": ["node 12ab: no responders"]}`)
	}))
	defer admin.Close()

	cmd := &cobra.Command{}
	c := command.New(cmd)
	cmd.RunE = func(*cobra.Command, []string) error { return new(importer).checkLost(c, cmd) }
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs([]string{"--endpoint", admin.URL, "--token", "token"})
	if err := cmd.ExecuteContext(t.Context()); err == nil || !strings.Contains(err.Error(), "node 12ab: no responders") {
		t.Errorf("got %v, want an error that names the node", err)
	}
}
