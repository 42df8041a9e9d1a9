package keycmd

import (
	"os/exec"
	"strings"
	"testing"
)

// TestEnvIsForShells checks that a shell reads back special characters without interpreting them.
func TestEnvIsForShells(t *testing.T) {
	const odd = `a'b"c $(false) \ ;` + "`"
	var script strings.Builder
	if err := printEnv(&script, [][2]string{{"ODD", odd}, {"EMPTY", ""}}); err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(t.Context(), "sh", "-c", script.String()+`printf '%s%s' "$ODD" "${EMPTY-unset}"`).Output()
	if err != nil || string(out) != odd+"unset" {
		t.Errorf("%s\ngives %q, %v", &script, out, err)
	}
}
