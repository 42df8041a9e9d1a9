package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestMain(m *testing.M) {
	if os.Getenv(burnerEnv) != "" {
		burn()
		return
	}
	os.Exit(m.Run())
}

// runOn runs the runner on a repository that has one test file, with the real go command.
func runOn(t *testing.T, tests string, args ...string) (string, error) {
	t.Helper()
	t.Chdir(t.TempDir())
	t.Setenv("TMPDIR", os.TempDir()) // the runner changes it
	for name, text := range map[string]string{
		"go.work":          "go 1.26.0\n\nuse .\n",
		"go.mod":           "module hangar.example/hangar.git\n\ngo 1.26.0\n",
		"allowed":          "# a comment\n\nHANGAR_LONG\n",
		"sample/a_test.go": "package sample\n\nimport (\n\"os\"\n\"testing\"\n)\n\nvar _ = os.Exit\n\n" + tests,
	} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}

	o, err := parseArgs(append(args, ".:./...,-vet=off"))
	if err != nil {
		t.Fatal(err)
	}

	var out strings.Builder
	err = run(t.Context(), o, &out)
	return out.String(), err
}

func wantText(t *testing.T, out string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(out, text) {
			t.Errorf("the output lacks %q:\n%s", text, out)
		}
	}
}

func TestSummaryAndRepeatCommand(t *testing.T) {
	out, err := runOn(t, `
func TestGood(t *testing.T) { t.Log("quiet") }
func TestLong(t *testing.T) { t.Log("first"); t.Skip("set HANGAR_LONG=1") }
func TestTool(t *testing.T) { t.Skip("rclone is not installed") }
func TestBad(t *testing.T) {
	t.Run("it's (wrong)", func(t *testing.T) { t.Error("got 1, want 2") })
	t.Run("other", func(t *testing.T) { t.Error("another failure") })
}`, "-allowed-skips", "allowed")
	if !errors.Is(err, errTestsFailed) {
		t.Errorf("got %v", err)
	}

	wantText(t, out, "1 passed, 3 failed, 1 skipped\n", "got 1, want 2", "CPU  suite\n", "s  .:./...\n",
		"  set HANGAR_LONG=1\n      sample.TestLong\n", "may not skip here: rclone is not installed")
	if strings.Contains(out, "quiet") {
		t.Errorf("the log of a passed test is shown:\n%s", out)
	}

	_, command, _ := strings.Cut(out, "  sample TestBad/it's_(wrong)\n      ")
	command, _, _ = strings.Cut(command, "\n")
	again, err := exec.Command("sh", "-c", command).CombinedOutput()
	if err == nil || !strings.Contains(string(again), "got 1, want 2") || strings.Contains(string(again), "another failure") {
		t.Errorf("%s: %v\n%s", command, err, again)
	}
}

func TestSummaryShowsTheCauseWithoutServerLogs(t *testing.T) {
	out, _ := runOn(t, `
func TestBad(t *testing.T) {
	for range 9 {
		t.Cleanup(func() { t.Log("output of a server:\nlistening") })
	}
	t.Fatal("hangar status: exit status 1\nno quorum")
}`)
	_, summary, _ := strings.Cut(out, "\nFailed:\n")
	wantText(t, summary, "hangar status: exit status 1", "no quorum")
	if strings.Contains(summary, "listening") {
		t.Errorf("the summary repeats server logs:\n%s", summary)
	}
}

func TestSummaryShowsTheCauseOfACrash(t *testing.T) {
	out, _ := runOn(t, `func TestBad(t *testing.T) { os.Stderr.WriteString("CHECK failed\n"); os.Exit(66) }`)
	_, summary, _ := strings.Cut(out, "\nFailed:\n")
	wantText(t, summary, "| CHECK failed")
}

func TestFailureRates(t *testing.T) {
	out, err := runOn(t, `
func TestOnce(t *testing.T) {
	if os.Mkdir("marker", 0o755) == nil { t.Error("the first round fails") }
}`, "-rounds", "2", "-load", "1")
	if !errors.Is(err, errTestsFailed) {
		t.Errorf("got %v", err)
	}
	wantText(t, out, "sample TestOnce: 1 of 2 runs (50 %)", " -shuffle=1", "1 passed, 1 failed")
}

func TestNothingFailsSilently(t *testing.T) {
	for name, c := range map[string]struct{ tests, want string }{
		"compile error": {"func TestA(t *testing.T) { missing() }", "undefined: missing"},
		"exit":          {"func TestA(t *testing.T) { os.Exit(3) }", "FAIL  sample TestA"},
		"TestMain":      {"func TestA(t *testing.T) {}\nfunc TestMain(m *testing.M) { m.Run(); os.Exit(1) }", "1 passed, 1 failed"},
		"no test":       {"func TestA(t *testing.T) { t.Skip() }", "No test ran"},
	} {
		t.Run(name, func(t *testing.T) {
			out, err := runOn(t, c.tests)
			if !errors.Is(err, errTestsFailed) {
				t.Errorf("got %v", err)
			}
			wantText(t, out, c.want)
		})
	}
}

func TestUnusableScratchDirectory(t *testing.T) {
	out, err := runOn(t, `func TestFiles(t *testing.T) { t.TempDir() }`, "-scratch", "missing")
	if err != nil {
		t.Error(err)
	}
	wantText(t, out, "Temporary files stay in "+filepath.Dir(os.TempDir()), "1 passed, 0 failed")
}
