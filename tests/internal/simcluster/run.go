package simcluster

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"runtime/pprof"
	"strings"
	"testing"
	"testing/synctest"

	"hangar.example/hangar.git/internal/test/require"
)

const (
	// dirVariable marks the child process, and names the directory of its disks.
	dirVariable = "HANGAR_TEST_SIMULATION_DIR"
	// evidenceVariable passes Cluster.Evidence to the child process.
	evidenceVariable = "HANGAR_TEST_SIMULATION_EVIDENCE"
	// profileVariable names a file for a CPU profile of the child process.
	profileVariable = "HANGAR_TEST_SIMULATION_PROFILE"
	// passed is the last line of a child process whose story has succeeded.
	passed = "the story has passed\n"
)

// Story is a test of a running cluster. Package time is simulated in it.
type Story func(t *testing.T, c *Cluster)

// Run starts a cluster and plays a story. A failure prints the events, and keeps the services' log.
//
// The story runs in a child process, which executes the test again up to this call. So a test or
// subtest calls Run only once, has the same name each time, and makes its assertions in the story.
// One process cannot host two bubbles with clusters: libraries pool timers and channels in global
// variables, and start goroutines that never end.
func Run(t *testing.T, o Options, story Story) {
	t.Helper()
	outcome := Try(t, o, story)
	if outcome.Err != nil {
		t.Fatalf("%v\n%s\nThe log and the histories are in %s", outcome.Err, outcome.Output, outcome.Evidence)
	}
	t.Log(outcome.Output)
}

// Outcome is the result of a story.
type Outcome struct {
	Err    error
	Output string
	// Evidence is Cluster.Evidence. It is removed unless the test fails.
	Evidence string
}

// Try is Run for a story that may fail. The child process gets the additional environment.
func Try(t *testing.T, o Options, story Story, environ ...string) Outcome {
	t.Helper()
	if dir := os.Getenv(dirVariable); dir != "" {
		playAndExit(t, dir, o, story)
	}

	evidence := require.Value(os.MkdirTemp("", "hangar-simulation-"))(t)
	t.Cleanup(func() {
		if !t.Failed() {
			require.NoError(t, os.RemoveAll(evidence))
		}
	})

	dir := t.TempDir()
	only := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	child := exec.CommandContext(t.Context(), require.Value(os.Executable())(t), "-test.v", "-test.run="+only, fmt.Sprint("-test.short=", testing.Short()))
	// With GOMAXPROCS and GOMEMLIMIT set, the services do not tune the runtime that they share.
	child.Env = append(os.Environ(), dirVariable+"="+dir, evidenceVariable+"="+evidence,
		"XDG_STATE_HOME="+filepath.Join(dir, "state"), "TZ=UTC", "GOMAXPROCS=1", "GOMEMLIMIT=4GiB", "GORACE=halt_on_error=1")
	child.Env = append(child.Env, "GOGC=150", "GODEBUG=madvdontneed=0,asyncpreemptoff=1") // fewer collections, page faults and signals
	child.Env = append(child.Env, environ...)
	require.Value(child.StdinPipe())(t) // see exitWithParent

	output, err := child.CombinedOutput()
	text, _, ended := strings.Cut(string(output), passed)
	if state := child.ProcessState; state != nil {
		text += fmt.Sprintf("CPU time: %.1f s", (state.UserTime() + state.SystemTime()).Seconds())
	}
	return Outcome{Err: cmp.Or(err, require.That(ended, "the story did not run to its end")), Output: text, Evidence: evidence}
}

// playAndExit is the child process.
func playAndExit(t *testing.T, dir string, o Options, story Story) {
	if name := os.Getenv(profileVariable); name != "" {
		require.NoError(t, pprof.StartCPUProfile(require.Value(os.Create(name))(t)))
	}
	o = o.withDefaults()
	evidence := os.Getenv(evidenceVariable)
	go exitWithParent()
	dog := &watchdog{evidence: evidence}
	go dog.run()

	failed := make(chan bool)
	go func() { exit(<-failed) }()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() {
			failed <- t.Failed()
			<-failed // a channel from outside the bubble stops the clock until the exit
		})
		defer func() {
			if p := recover(); p != nil {
				t.Errorf("panic: %v\n%s", p, debug.Stack())
			}
		}()

		c := newCluster(t, dir, evidence, o)
		go dog.tick(o.Limit)
		c.start()
		story(t, c)
	})
}

func exit(failed bool) {
	pprof.StopCPUProfile()
	if failed {
		os.Exit(1)
	}
	fmt.Print(passed)
	os.Exit(0)
}

// exitWithParent ends the process when its standard input is closed.
func exitWithParent() {
	_, _ = os.Stdin.Read(make([]byte, 1)) // the parent writes nothing
	os.Exit(1)
}
