package main

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
)

// importPrefix is the part of an import path before the package's directory in the repository.
var importPrefix = regexp.MustCompile(`^hangar(\.example/hangar\.git)?/`)

// An event is a line of go test -json.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// A testID identifies a test or a subtest. A testID with an empty name identifies a package.
type testID struct{ pkg, name string }

func (id testID) String() string { return strings.TrimSpace(id.pkg + " " + id.name) }

func (id testID) topLevel() bool { return id.name != "" && !strings.Contains(id.name, "/") }

func (id testID) contains(other testID) bool {
	return id.pkg == other.pkg && id != other && (id.name == "" || strings.HasPrefix(other.name, id.name+"/"))
}

type failure struct {
	id     testID
	repeat string // the command that runs the test again
	output string
}

// suiteTime is the cost of one run of a suite. The CPU time includes the compiler, the linker and every
// child process that was waited for, but no containers.
type suiteTime struct {
	name      string
	wall, cpu time.Duration
}

// A report collects the events of all suites and rounds.
type report struct {
	out          io.Writer
	began        time.Time
	allowedSkips *regexp.Regexp // nil allows every skip reason
	suite        suite          // the suite that is running

	output    map[testID]*strings.Builder // of unfinished tests and packages
	running   map[testID]bool             // top-level tests that are not paused
	explained map[testID]bool             // unfinished tests that have a failed subtest
	seeds     map[string]string           // the -shuffle seed of each package

	passed   int
	runs     map[testID]int
	seconds  map[testID]float64 // duration of each top-level test
	times    []suiteTime
	failures []failure
	skips    map[string][]testID // by reason
}

func newReport(out io.Writer) *report {
	return &report{
		out: out, began: time.Now(),
		output: map[testID]*strings.Builder{}, running: map[testID]bool{}, explained: map[testID]bool{}, seeds: map[string]string{},
		runs: map[testID]int{}, seconds: map[testID]float64{}, skips: map[string][]testID{},
	}
}

// readAllowedSkips reads one regular expression from each line that is not a comment.
func readAllowedSkips(path string) (*regexp.Regexp, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	patterns := []string{`\b\B`} // matches nothing
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			patterns = append(patterns, line)
		}
	}
	return regexp.Compile(strings.Join(patterns, "|"))
}

func (r *report) printf(format string, args ...any) {
	_, _ = fmt.Fprintf(r.out, format, args...) // the exit code still reports the result
}

func (r *report) record(e event) {
	id := testID{importPrefix.ReplaceAllString(e.Package, ""), e.Test}
	switch e.Action {
	case "build-output":
		r.printf("%s", e.Output)
	case "start", "run", "cont":
		if r.output[id] == nil {
			r.output[id] = new(strings.Builder)
		}
		if id.topLevel() {
			r.running[id] = true
		}
	case "pause":
		delete(r.running, id)
	case "output":
		if seed, ok := strings.CutPrefix(e.Output, "-test.shuffle "); ok {
			r.seeds[id.pkg] = strings.TrimSpace(seed)
		} else if b := r.output[id]; b != nil && !strings.HasPrefix(e.Output, "=== ") {
			b.WriteString(e.Output)
		}
	case "pass", "fail", "skip":
		r.finish(id, e)
	}
}

// finish records the result of a test or a package.
func (r *report) finish(id testID, e event) {
	if id.name == "" {
		r.failUnfinished(id)
	}

	var output string
	if b := r.output[id]; b != nil {
		output = b.String()
	}

	explained := r.explained[id]
	delete(r.output, id)
	delete(r.running, id)
	delete(r.explained, id)
	r.runs[id]++
	if id.topLevel() {
		r.seconds[id] = max(r.seconds[id], e.Elapsed)
	}

	switch {
	case e.Action == "fail" && explained:
		r.printf("%s", output) // for example, the server logs of the failed subtest
	case e.Action == "fail":
		r.fail(id, output)
	case id.name == "":
		if e.Action == "pass" {
			r.printf("ok    %-52s %6.1fs\n", id.pkg, e.Elapsed)
		}
	case e.Action == "skip":
		r.skip(id, skipReason(output))
	default:
		r.passed++
	}
}

// failUnfinished fails the tests that were running when their package timed out or crashed.
func (r *report) failUnfinished(pkg testID) {
	for id, output := range r.output {
		if !pkg.contains(id) {
			continue
		}
		if r.running[id] {
			r.runs[id]++
			r.fail(id, output.String()+"    The test did not finish.\n")
		} else {
			r.printf("%s", output)
		}
		delete(r.output, id)
		delete(r.running, id)
		delete(r.explained, id)
	}
}

func (r *report) fail(id testID, output string) {
	r.printf("FAIL  %s\n%s", id, output)
	r.failures = append(r.failures, failure{id, r.suite.repeatCommand(id, r.seeds[id.pkg]), output})
	for outer := range r.output {
		if outer.contains(id) {
			r.explained[outer] = true
		}
	}
}

func (r *report) skip(id testID, reason string) {
	if r.allowedSkips != nil && !r.allowedSkips.MatchString(reason) {
		r.fail(id, "    The test may not skip here: "+reason+"\n")
		return
	}
	r.skips[reason] = append(r.skips[reason], id)
}

var logLine = regexp.MustCompile(`(?m)^\s+\S+\.go:\d+: ?(.*)$`)

// skipReason is the first line of the last message that a skipped test logged.
func skipReason(output string) string {
	if all := logLine.FindAllStringSubmatch(output, -1); len(all) > 0 && all[len(all)-1][1] != "" {
		return all[len(all)-1][1]
	}
	return "no reason given"
}

func (r *report) printProgress() {
	var names []string
	for id := range r.running {
		names = append(names, id.name)
	}

	slices.Sort(names)
	const most = 6
	doing := "compiling"
	if len(names) > most {
		names = append(names[:most], fmt.Sprintf("%d more", len(names)-most))
	}
	if len(names) > 0 {
		doing = "running " + strings.Join(names, ", ")
	}
	r.printf("      %s: %d tests passed and %d failed so far; %s\n", time.Since(r.began).Round(time.Second), r.passed, len(r.failures), doing)
}
