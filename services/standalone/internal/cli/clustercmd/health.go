package clustercmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/runtime/process"
)

func healthCommand(c *command.CLI) *cobra.Command {
	var strict bool
	cmd := &cobra.Command{
		Use: "health [URL]", GroupID: "advanced", Short: "Report by exit code whether all data can be read and written", Args: cobra.MaximumNArgs(1),
		Long: `List the current problems, and exit with 1 unless all data can be read and written.
Given the URL of a process's /health endpoint, check only that process and fail unless
it serves requests, as a container health check needs.`,
		Example: "  hangar health\n  hangar health --strict\n  hangar health http://127.0.0.1:3905/health",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 && strict {
				return command.UsageError(errors.New("--strict checks the whole cluster: use --endpoint instead of a URL"))
			}
			if len(args) > 0 {
				return process.AskHealth(cmd.Context(), args[0])
			}

			a, err := c.Call(cmd, adminclient.GetClusterHealth.Request)
			if err != nil {
				return err
			}

			var h adminv2.ClusterHealth
			if err := cmp.Or(a.Decode(&h), command.Show(c, cmd, a, printHealth)); err != nil {
				return err
			}
			return healthError(h, strict)
		},
	}
	cmd.Flags().BoolVar(&strict, "strict", false, "exit with 1 on any problem, including warnings")
	return cmd
}

// healthError decides the exit code.
func healthError(h adminv2.ClusterHealth, strict bool) error {
	switch {
	case h.Status == "unavailable" || slices.ContainsFunc(h.Problems, func(p adminv2.Problem) bool { return p.Severity == adminv2.SeverityCritical }):
		return errors.New("some data cannot be read or written")
	case strict && (h.Status != "healthy" || len(h.Problems) > 0):
		return errors.New("there are problems that need attention")
	}
	return nil
}

func printHealth(p *terminal.Page, h adminv2.ClusterHealth) {
	of := func(n, all int) terminal.Cell {
		text := fmt.Sprintf("%d of %d", n, all)
		if n < all {
			return terminal.Bad(text)
		}
		return terminal.Good(text)
	}

	status := terminal.Bad(h.Status)
	switch {
	case h.Status == "healthy":
		status = terminal.Good(h.Status)
	case h.Status == "degraded":
		status = terminal.Warn(h.Status)
	case h.Readable:
		status = terminal.Bad("read-only")
	}

	t := terminal.NewTable()
	t.Row("Status", status)
	t.Row("Storage nodes up", of(h.StorageNodesUp, h.StorageNodes))
	t.Row("Writable partitions", of(h.PartitionsQuorum, h.Partitions))
	t.Row("Writes reach all replicas", of(h.PartitionsAllOK, h.Partitions))
	if h.Changing {
		t.Row("Layout", terminal.Warn("changing, see: hangar layout watch"))
	}
	p.Table(t)
	printProblems(p, h.Problems)
	for _, advice := range h.Advice {
		p.Line(terminal.Warn("Advice: " + advice))
	}
}

func printProblems(p *terminal.Page, problems []adminv2.Problem) {
	for i, problem := range problems {
		label := terminal.Warn("Warning")
		switch problem.Severity {
		case adminv2.SeverityCritical:
			label = terminal.Bad("Critical")
		case adminv2.SeverityError:
			label = terminal.Bad("Error")
		}

		p.Line(label, ": ", problem.Name, ", since ", problem.Since.Local().Format(time.DateTime))
		for finding := range strings.SplitSeq(problem.Message, "\n") {
			p.Line("  ", finding)
		}

		if i+1 == len(problems) || problems[i+1].NextStep != problem.NextStep {
			p.Line("  Next step: ", problem.NextStep)
		}
	}
}
