package main

import (
	"cmp"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
)

// summarize prints the results of all suites and rounds, and reports whether they passed.
func (r *report) summarize(o options) bool {
	r.printSlowest(o.slowest)
	skipped := r.printSkips()
	r.printTimes()
	r.printFailures(o.rounds > 0)
	r.printf("\nFinished in %s.\n", time.Since(r.began).Round(time.Second))
	if r.passed == 0 && len(r.failures) == 0 {
		r.printf("No test ran.\n")
	}
	r.printf("%d passed, %d failed, %d skipped\n", r.passed, len(r.failures), skipped)
	return r.passed > 0 && len(r.failures) == 0
}

func (r *report) printSlowest(n int) {
	if n == 0 {
		return
	}
	r.printf("\nSlowest:\n")
	ids := slices.SortedFunc(maps.Keys(r.seconds), func(a, b testID) int { return cmp.Compare(r.seconds[b], r.seconds[a]) })
	for _, id := range ids[:min(n, len(ids))] {
		r.printf("  %6.1fs  %s\n", r.seconds[id], id)
	}
}

func (r *report) printTimes() {
	r.printf("\n%9s %9s  %s\n", "wall", "CPU", "suite")
	for _, t := range r.times {
		r.printf("%8.1fs %8.1fs  %s\n", t.wall.Seconds(), t.cpu.Seconds(), t.name)
	}
}

func (r *report) printSkips() (skipped int) {
	if len(r.skips) > 0 {
		r.printf("\nSkipped:\n")
	}
	for _, reason := range slices.Sorted(maps.Keys(r.skips)) {
		var names []string
		for _, id := range r.skips[reason] {
			names = append(names, path.Base(id.pkg)+"."+id.name)
		}
		skipped += len(names)
		slices.Sort(names)
		r.printf("  %s\n      %s\n", reason, strings.Join(slices.Compact(names), ", "))
	}
	return skipped
}

func (r *report) printFailures(withRates bool) {
	if len(r.failures) == 0 {
		if withRates {
			r.printf("\nEvery test has a failure rate of 0 %%.\n")
		}
		return
	}

	r.printf("\nFailed:\n")
	counts := map[testID]int{}
	for _, f := range r.failures {
		counts[f.id]++
	}

	for _, f := range r.failures {
		count := counts[f.id]
		delete(counts, f.id)
		if count == 0 { // listed already
			continue
		}

		r.printf("  %s", f.id)
		if withRates {
			runs := max(r.runs[f.id], count)
			r.printf(": %d of %d runs (%d %%)", count, runs, 100*count/runs)
		}

		r.printf("\n      %s\n", f.repeat)
		for _, line := range lastMessages(f.output) {
			r.printf("      | %.300s\n", line)
		}
	}

	if withRates {
		r.printf("All other tests have a failure rate of 0 %%.\n")
	}
}

// lastMessages returns the first lines of a failed test's last messages, without the server logs
// that the harness appends. For a test that crashed without a message, it returns the start of the
// output. CI systems often keep only the end of a long output.
func lastMessages(output string) (lines []string) {
	const maxMessages, maxLines = 4, 5
	found := logLine.FindAllStringSubmatchIndex(output, -1)
	for i, shown := len(found)-1, 0; i >= 0 && shown < maxMessages; i-- {
		message, text := output[found[i][0]:], output[found[i][2]:]
		output = output[:found[i][0]]
		if strings.HasPrefix(text, "output of ") {
			continue
		}
		first := strings.SplitN(strings.TrimSpace(message), "\n", maxLines+1)
		lines = slices.Concat(first[:min(len(first), maxLines)], lines)
		shown++
	}
	if len(found) == 0 {
		lines = slices.DeleteFunc(strings.Split(output, "\n"), func(line string) bool { return line == "" || strings.HasPrefix(line, "=== ") })
		return lines[:min(len(lines), maxLines)]
	}
	return lines
}

// testSettings are the environment variables that change what a test does.
var testSettings = regexp.MustCompile(`^HANGAR_(LONG|SEED|LENGTH|MUTANTS|IMAGES_TAG|TEST_\w+)=`)

// repeatCommand is the shell command that runs a test again, from the root of the repository.
func (s suite) repeatCommand(id testID, shuffleSeed string) string {
	var words []string
	for _, v := range os.Environ() {
		if testSettings.MatchString(v) {
			name, value, _ := strings.Cut(v, "=")
			words = append(words, name+"="+shellQuote(value))
		}
	}

	if s.outside {
		words = append(words, "GOWORK=off")
	}
	words = append(words, "go", "test", "-C", shellQuote(path.Clean(id.pkg)), "-count=1")
	for _, f := range s.flags {
		switch name, _, _ := strings.Cut(f, "="); {
		case name == "-count", name == "-p", name == "-run" && id.name != "":
		case name == "-shuffle" && shuffleSeed != "":
			words = append(words, "-shuffle="+shuffleSeed)
		default:
			words = append(words, shellQuote(f))
		}
	}

	if id.name != "" {
		levels := strings.Split(id.name, "/")
		for i, level := range levels {
			levels[i] = "^" + regexp.QuoteMeta(level) + "$"
		}
		words = append(words, "-run", shellQuote(strings.Join(levels, "/")))
	}
	return strings.Join(words, " ")
}

var plainWord = regexp.MustCompile(`^[\w./=:,-]+$`)

func shellQuote(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
