package harness

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/invariant"
)

func TestMain(m *testing.M) {
	if os.Getenv("BREAK_INVARIANT") != "" {
		invariant.Broken("tags never decrease")
	}
	os.Exit(m.Run())
}

// errorLog is a test that records its errors instead of failing.
type errorLog struct {
	testing.TB
	text string
}

func (l *errorLog) Errorf(format string, args ...any) { l.text += fmt.Sprintf(format, args...) }

func TestReportsOfAKilledProcessFailTheTest(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs a Unix shell and signals")
	}

	for script, want := range map[string]string{
		`true`:                               "",
		`BREAK_INVARIANT=1 "$0" 2>/dev/null`: "broken invariant: tags never decrease",
		`BREAK_INVARIANT=1 HANGAR_TEST_INVARIANTS=/dev/null/file "$0"`: "broken invariant: tags never decrease",
		`eval "$GORACE"; echo "WARNING: DATA RACE" >"$log_path.$$"`:    "DATA RACE",
	} {
		log := &errorLog{TB: t}
		cmd := exec.Command("sh", "-c", script+"; kill -9 $$", os.Args[0])
		<-RunWith(log, "sh", cmd, (*exec.Cmd).Start).Done()

		if !strings.Contains(log.text, want) || want == "" && log.text != "" {
			t.Errorf("errors after %s: got %q, want %q", script, log.text, want)
		}
	}
}
