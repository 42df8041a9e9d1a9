package importcmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/runtime/work"
)

// followSource repeats a pass until the command is stopped. The first pass prints its whole report, and a
// later one only if its verdict has changed.
func (m *importer) followSource(cmd *cobra.Command, pass func() (passResult, error)) error {
	out := cmd.OutOrStdout()
	defer cmd.SetOut(out)

	var passes int
	var caughtUp time.Time // when the last pass began that left nothing of the source behind
	var lastProblem string
	when := work.Schedule{Prompt: true, Pause: func(time.Duration) time.Duration { return m.pause }}
	err := (*work.Set)(nil).Repeat(cmd.Context(), "import", when, func(ctx context.Context) error {
		passes++
		began := time.Now()
		var report bytes.Buffer
		cmd.SetOut(&report)
		result, err := pass()
		if ctx.Err() != nil {
			return nil //nolint:nilerr // an interruption is the normal end of --follow
		}

		problem := ""
		if why := cmp.Or(err, m.verdict(result)); why != nil {
			problem = why.Error() + "\n"
		}
		if passes == 1 && err != nil || errors.Is(err, errOtherImport) {
			_, printed := report.WriteTo(out)
			return work.Fatal(errors.Join(err, printed))
		}
		if err == nil && result.failed()+result.unapplied() == 0 {
			caughtUp = began
		}

		state := fmt.Sprint(problem, result.failed(), result.unapplied())
		if passes > 1 && state == lastProblem {
			report.Reset()
		} else {
			report.WriteString(problem)
		}
		lastProblem = state
		report.WriteString(passLine(passes, result, time.Since(began), caughtUp))
		if _, err := report.WriteTo(out); err != nil {
			return work.Fatal(err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return command.PartialError(errors.New("stopped. Once the writers have stopped too, repeat the command without --follow"))
}

// passLine says what a pass has done, and how far the target is behind the source.
func passLine(n int, r passResult, took time.Duration, caughtUp time.Time) string {
	var sum migrate.Copied
	for _, b := range r.buckets {
		sum.New, sum.NewBytes, sum.Updated, sum.Deleted = sum.New+b.New, sum.NewBytes+b.NewBytes, sum.Updated+b.Updated, sum.Deleted+b.Deleted
	}

	lag := "No pass has been complete yet"
	if !caughtUp.IsZero() {
		lag = fmt.Sprintf("At most %s behind", time.Since(caughtUp).Truncate(time.Second)+time.Second)
	}
	return fmt.Sprintf("Pass %d took %s: %s copied (%s), %s updated, %s deleted, %s left. %s.\n", n, took.Round(time.Second/10),
		terminal.Count(sum.New), terminal.Bytes(sum.NewBytes), terminal.Count(sum.Updated), terminal.Count(sum.Deleted), terminal.Count(r.failed()+r.unapplied()), lag)
}
