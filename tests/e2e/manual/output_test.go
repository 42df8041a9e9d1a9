package manual

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

// compareOutput compares the page's output with the output that reader.sh has saved in dir.
func compareOutput(t *testing.T, dir string, steps []Step) error {
	t.Helper()
	examples := require.Value(os.ReadFile(filepath.Join(dir, "varies")))(t)

	var differences []error
	for i, s := range steps {
		printed, err := os.ReadFile(filepath.Join(dir, strconv.Itoa(i)))
		if errors.Is(err, fs.ErrNotExist) {
			continue // the command did not run, or the page shows no output
		}
		require.NoError(t, err)

		shown := s.Output
		for example := range strings.Lines(string(examples)) {
			shown = strings.ReplaceAll(shown, strings.TrimSuffix(example, "\n"), "…")
		}
		if line := missingLine(shown, string(printed)); line != "" {
			differences = append(differences, fmt.Errorf("command %d does not print %q:\n$ %s\n%s", i+1, line, s.Command, printed))
		}
	}
	return errors.Join(differences...)
}

func TestOutputComparison(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ shown, printed, missing string }{
		{"photos  1,200  2.9 MiB", "photos 3 5 B", ""},
		{"GK0123456789abcdef 01234567", "GKfedcba9876543210 abcdefab", ""},
		{"created now, took 40ms", "created 2 minutes ago, took 1m3.5s", ""},
		{"first\n…\nlast", "first\n50 %\rlast\n", ""},
		{"token=x7…", "token=x9Yz", ""},
		{"state ok", "state failed", "state ok"},
		{"ok", "not ok", "ok"},
		{"a.jpg", "a-jpg", "a.jpg"},
		{"first\nlast", "last\nfirst", ""},
		{"first\nlast", "first", "last"},
	} {
		if got := missingLine(c.shown, c.printed); got != c.missing {
			t.Errorf("%q in %q: got the missing line %q, want %q", c.shown, c.printed, got, c.missing)
		}
	}
}

func TestCompare(t *testing.T) {
	t.Parallel()
	const page = "```console\n$ make up\nready\n$ make down\n```\n"
	for _, c := range []struct {
		command, printed string
		ok               bool
	}{
		{"make up", "starting\nready\n", true},
		{"make up", "failed\n", false},
		{"make down", "stopped\n", false},
		{"make clean", "ready\n", false},
	} {
		if err := Compare(page, c.command, c.printed); (err == nil) != c.ok {
			t.Errorf("%s printed %q: got %v, want success: %t", c.command, c.printed, err, c.ok)
		}
	}
}

func TestWrongOutputFailsThePage(t *testing.T) {
	t.Parallel()
	err := read(t, "varies attic", []Step{
		{Command: "echo cellar /var/lib/hangar >&2", Output: "attic /var/lib/hangar"},
		{Command: "echo failed", Output: "ok"},
	})
	if err == nil || !strings.HasPrefix(err.Error(), `command 2 does not print "ok"`) {
		t.Errorf("got %v, want a difference in the second command only", err)
	}
}

func TestUntestedOutputFailsThePage(t *testing.T) {
	t.Parallel()
	err := read(t, "leave echo 'a reason'", Steps("```\n$ echo ok\nok\n```\n"))
	if err == nil || !strings.Contains(err.Error(), "output that no test compares") {
		t.Errorf("got %v, want a refusal of the page", err)
	}
}
