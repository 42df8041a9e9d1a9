package lifetime

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

var (
	advisedCommand = regexp.MustCompile(`(?m)(?:[Rr]un|give them up): hangar (.+)$`)
	shellWord      = regexp.MustCompile(`'[^']*'|\S+`)
)

// report is the content of hangar health and hangar status.
type report struct {
	adminv2.ClusterHealth
	machines adminv2.Overview // zero without joined machines
}

func (w *world) report() (r report, err error) {
	var status adminv2.ClusterStatus
	if w.topology == threeMachines {
		err = w.query("GetClusterStatus", &status)
	}
	if status.Overview != nil {
		r.machines = *status.Overview
	}

	err = errors.Join(err, w.query("GetClusterHealth", &r.ClusterHealth))
	return r, err
}

func (r report) has(problem string) bool {
	return slices.ContainsFunc(r.Problems, func(p adminv2.Problem) bool { return p.Name == problem })
}

// mayFail reports whether Hangar promises to survive the loss of any one disk or machine.
func (r report) mayFail() bool {
	return r.Disks != nil && r.Disks.MayFail || r.machines.Summary == "Any one machine may fail."
}

func (r report) String() string {
	lines := append([]string{r.Status, r.machines.Summary, r.machines.Pending}, r.machines.Advice...)
	for _, p := range r.Problems {
		lines = append(lines, p.Name+": "+p.Message, p.NextStep)
	}
	if r.Disks != nil {
		lines = append(lines, r.Disks.Summary)
		for _, d := range r.Disks.Disks {
			lines = append(lines, d.Path+" is "+d.State+". "+d.Detail)
		}
	}
	return strings.Join(lines, "\n")
}

func (w *world) awaitReport(expected string, holds func(report) bool) (r report) {
	w.t.Helper()
	w.await(expected, func() (err error) {
		r, err = w.report()
		if err != nil {
			return err
		}
		return require.That(holds(r), "Hangar reports: %v", r)
	})
	return r
}

// followAdvice waits for full health and redundancy, and does the routine work that Hangar asks for. Advice
// that depends on the fault, as in "if the disk is lost", is followed by the operation that caused it.
func (w *world) followAdvice() {
	w.t.Helper()
	if w.degraded {
		w.awaitDegraded()
		return
	}

	healthy := func(r report) bool {
		return r.Status == "healthy" && len(r.Problems) == 0 && !r.Changing && (w.topology == singleServer || r.mayFail())
	}
	needsBackup := func(r report) bool { return len(r.Problems) == 1 && r.has("backup-overdue") }
	keepsBlocks := func(r report) bool {
		return w.missedDeletions && strings.Contains(r.String(), "collect-unexplained yes")
	}

	routine := func(r report) bool { return healthy(r) || needsBackup(r) || keepsBlocks(r) }
	hasErrors := func(r report) bool { return w.damagedDisk && r.has("disk-errors") }

	r := w.awaitReport("the store becomes healthy", func(r report) bool { return routine(r) || hasErrors(r) })
	if hasErrors(r) {
		w.hangar("worker", "set", "disk-errors", "0") // the operator knows the cause
		r = w.awaitReport("clearing the error counts restores health", routine)
	}
	if keepsBlocks(r) {
		w.checkData(everything) // the advice applies only if no object is missing
		w.hangar("worker", "set", "collect-unexplained", "yes")
		w.finishDeletions()
		r = w.awaitReport("the advice restores health", func(r report) bool { return healthy(r) || needsBackup(r) })
	}
	if needsBackup(r) {
		w.backUp()
		w.awaitReport("a backup restores health", healthy)
	}
}

// awaitDegraded waits until the store works without the disk that is down.
func (w *world) awaitDegraded() {
	w.t.Helper()
	w.awaitReport("the store works without one disk", func(r report) bool { return r.Status == "degraded" && !r.has("control-unavailable") })
	w.exerciseClients()
}

// awaitAdvice waits until Hangar advises a command.
func (w *world) awaitAdvice() string {
	w.t.Helper()
	return fmt.Sprint(w.awaitReport("Hangar advises a command", func(r report) bool { return advisedCommand.MatchString(r.String()) }))
}

// runAdvice runs the first command that a text advises. The flags answer its questions.
func (w *world) runAdvice(text string, flags ...string) {
	w.t.Helper()
	w.hangar(append(w.advisedArgs(text), flags...)...)
}

func (w *world) advisedArgs(text string) (args []string) {
	w.t.Helper()
	found := advisedCommand.FindStringSubmatch(text)
	if found == nil {
		w.t.Fatalf("expected advice with a command, got:\n%s", text)
	}

	for _, word := range shellWord.FindAllString(found[1], -1) {
		args = append(args, strings.Trim(word, "'"))
	}
	return args
}
