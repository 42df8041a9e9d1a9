package cli_test

import (
	"regexp"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone"
	"hangar.example/hangar.git/shared/runtime/config"
)

func TestServerHelpShowsUsageBeforeTheCommonSettings(t *testing.T) {
	help := require.Value(run(t, "server", "--help"))(t)
	order := regexp.MustCompile(`(?s)Usage:.*Examples:.*Common settings[^\n]*\n(  HANGAR_[^\n]*\n){12}\n.*--list-settings`)
	if !order.MatchString(help) || strings.Contains(help, "HANGAR_PPROF") {
		t.Errorf("want usage, examples, twelve settings and a pointer to the rest, got:\n%s", help)
	}
}

func TestServerListsAllSettings(t *testing.T) {
	list := require.Value(run(t, "server", "--list-settings"))(t)
	for _, f := range config.Fields(standalone.Config{}) {
		if !strings.Contains(list, "  "+f.Name+" ") {
			t.Errorf("want %s in the output of --list-settings", f.Name)
		}
	}
}
