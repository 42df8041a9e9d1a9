package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

// sampleRepository has a suite that passes with skips, one that runs $ACTION, and one that cannot run.
var sampleRepository = map[string]string{
	".gitignore":        "/bin/\n",
	".ci/allowed-skips": "# a comment\n\nHANGAR_LONG\n",
	"tests/suites.sh":   "export DRIVER=$$\nsuite first '' first\nsuite second '' second\nsuite third no-such-program first\n",
	"Makefile": `first: ; @test -z '$(RUN)' && printf 'Skipped:\n  set HANGAR_LONG\n      a.TestA\n  no rclone\n      a.TestB\n\n'
second: ; @eval "$$ACTION"
`,
}

func TestAllSuitesResume(t *testing.T) {
	script := require.Value(filepath.Abs("../all.sh"))(t)
	t.Chdir(t.TempDir())
	t.Setenv("RUN", "TestThatWouldNarrowTheSuite")
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	for name, text := range sampleRepository {
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
		require.NoError(t, os.WriteFile(name, []byte(text), 0o644))
	}
	require.NoError(t, exec.Command("sh", "-c", "git init && git add . && git -c user.name=a -c user.email=a@example.org commit -m a").Run())

	for _, step := range []struct {
		args, action string
		started      int
		succeeds     bool
		want         string
	}{
		{"status", "", 0, false, "not run     second\ncannot run  third: needs no-such-program\n0 of 3"},
		{"run", "kill $DRIVER; exec sleep 600", 2, false, " s\n              skipped tests: no rclone\nstopped     second"},
		{"run", "false", 1, false, "failed      second"},
		{"run", "touch new-file", 1, false, "not run     second (passed on another tree"},
		{"run", "true", 2, false, "2 of 3"},
		{"run first|second", "false", 0, true, "2 of 2"},
		{"run misspelled", "", 0, false, "0 of 0"},
	} {
		t.Setenv("ACTION", step.action)
		out, err := exec.Command(script, strings.Fields(step.args)...).CombinedOutput()
		started := strings.Count(string(out), ": make ")
		if started != step.started || (err == nil) != step.succeeds || !strings.Contains(string(out), step.want) {
			t.Fatalf("got %d started suites and the error %v, want %+v:\n%s", started, err, step, out)
		}
	}
}
