package harness

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/invariant"
)

// reports is a directory in which a command and its children record broken invariants and data races.
// Unlike an exit code or a log, these files survive a kill, a recovered panic and a redirection.
type reports struct {
	program, dir string
}

// collectReports switches on the invariant checks of a command that has not started yet.
func collectReports(cmd *exec.Cmd) (reports, error) {
	dir, err := os.MkdirTemp("", "reports")
	if err != nil {
		return reports{}, err
	}

	cmd.Env = append(cmd.Environ(),
		invariant.Variable+"="+filepath.Join(dir, "invariants"),
		fmt.Sprintf(`GORACE=atexit_sleep_ms=0 log_path="%s"`, filepath.Join(dir, "race")))
	return reports{cmd.Path, dir}, os.Chmod(dir, 0o777|os.ModeSticky) // some servers run as another user
}

// check fails the test for each report of a command that has ended, and removes the directory. It also
// searches the command's output, because a process in a sandbox may not reach the directory.
func (r reports) check(t testing.TB, output string) {
	files, err := os.ReadDir(r.dir)
	for _, f := range files {
		text, readErr := os.ReadFile(filepath.Join(r.dir, f.Name()))
		err = errors.Join(err, readErr)
		t.Errorf("%s reported:\n%.16000s", r.program, text)
	}

	for _, marker := range []string{invariant.Prefix, "WARNING: DATA RACE"} {
		if at := strings.Index(output, marker); at >= 0 && len(files) == 0 {
			t.Errorf("%s printed:\n%.16000s", r.program, output[at:])
		}
	}

	err = errors.Join(err, os.RemoveAll(r.dir))
	if err != nil {
		t.Errorf("reports of %s: %v", r.program, err)
	}
}

// runChecked runs a command to its end, and checks its reports.
func runChecked(t testing.TB, cmd *exec.Cmd, run func(*exec.Cmd) error) error {
	r, err := collectReports(cmd)
	if err != nil {
		return err
	}

	defer r.check(t, "")
	return run(cmd)
}
