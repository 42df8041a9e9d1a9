package badgerkv

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestThePatchFitsThisBadger checks that the patch for Badger's maintainers applies to the Badger
// version in go.mod. With HANGAR_LONG, the patch's own tests are run too.
func TestThePatchFitsThisBadger(t *testing.T) {
	patch, err := filepath.Abs("../../../../docs/badger/return-read-errors.patch")
	if err != nil {
		t.Fatal(err)
	}

	run := func(dir string, env []string, name string, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), name, args...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v\n%s\nIf Badger returns these errors by now, the patch and most of this package can go: see ADR 24.", cmd, err, out)
		}
		return strings.TrimSpace(string(out))
	}

	source := run(".", nil, "go", "list", "-m", "-f", "{{.Dir}}", "github.com/dgraph-io/badger/v4")
	dir := filepath.Join(t.TempDir(), "badger")
	if err := os.CopyFS(dir, os.DirFS(source)); err != nil {
		t.Fatal(err)
	}

	run(dir, nil, "git", "init", "-q")
	run(dir, nil, "git", "apply", patch)
	if os.Getenv("HANGAR_LONG") != "" {
		run(dir, []string{"GOWORK=off"}, "go", "test", "-run", "DamagedBlock|UnwrittenTable", ".")
	}
}
