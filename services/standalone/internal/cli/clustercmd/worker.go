package clustercmd

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
)

// works says whether a worker has work at hand.
func works(s adminv2.WorkerState) bool {
	return s.State == nodeapi.Busy || s.State == nodeapi.Throttled
}

func stateCell(s adminv2.WorkerState) terminal.Cell {
	switch s.State {
	case nodeapi.Busy:
		return terminal.Good(string(s.State))
	case nodeapi.Throttled:
		return terminal.Warn(string(s.State))
	}
	return terminal.Faint(string(s.State))
}

func workerCommand(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "worker", GroupID: "care", Short: "Show and tune the background work of nodes",
		Example: "  hangar worker list --busy\n  hangar worker get scrub-tranquility\n  hangar worker set scrub-tranquility 2",
	}
	cmd.AddCommand(workerList(c), workerShow(c), workerGet(c), workerSet(c))
	return c.CompleteFirstArg(cmd, "VARIABLE", variableNames)
}

func workerList(c *command.CLI) *cobra.Command {
	var busy, failing bool
	cmd := &cobra.Command{
		Use: "list", Short: "List background workers", Args: cobra.NoArgs,
		Example: "  hangar worker list\n  hangar worker list --busy --node 8f3a\n  hangar worker list --errors",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return callNodes(c, cmd, adminclient.ListWorkers(adminv2.WhichWorkers{BusyOnly: busy, ErrorOnly: failing}), printWorkers)
		},
	}
	cmd.Flags().BoolVar(&busy, "busy", false, "only busy workers")
	cmd.Flags().BoolVar(&failing, "errors", false, "only workers with errors")
	return onNodes(c, cmd)
}

func printWorkers(p *terminal.Page, m adminv2.PerNode[[]adminv2.WorkerInfo]) {
	t := terminal.NewTable("NODE", ">ID", "STATE", "NAME", ">TRANQ", "PROGRESS", ">QUEUE", "NEXT RUN", ">ERRORS", "LAST ERROR")
	for _, id := range succeeded(m) {
		for _, w := range m.Success[id] {
			t.Row(command.ShortID(id), w.ID, stateCell(w.State), w.Name, optional(w.Tranquility, strconv.Itoa), text(w.Progress),
				optional(w.QueueLength, terminal.Count), optional(w.NextRun, p.Since), errorCount(w), lastError(p, w))
		}
	}
	p.List(t, "No matching workers")
}

// errorCount is how many there were, and how many in a row at present.
func errorCount(w adminv2.WorkerInfo) terminal.Cell {
	switch {
	case w.ConsecutiveErrors > 0:
		return terminal.Bad(fmt.Sprintf("%s (%s in a row)", terminal.Count(w.Errors), terminal.Count(w.ConsecutiveErrors)))
	case w.Errors > 0:
		return terminal.Warn(terminal.Count(w.Errors))
	}
	return terminal.Cell{}
}

func lastError(p *terminal.Page, w adminv2.WorkerInfo) string {
	if w.LastError == nil {
		return ""
	}
	return p.Ago(w.LastError.SecsAgo)
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// optional formats a value that may be absent.
func optional[T any](v *T, format func(T) string) string {
	if v == nil {
		return ""
	}
	return format(*v)
}

func workerShow(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "info ID --node NODE", Short: "Show one worker of a node", Args: cobra.ExactArgs(1),
		Example: "  hangar worker info 3 --node 8f3a",
		RunE: func(cmd *cobra.Command, args []string) error {
			number, err := strconv.ParseUint(args[0], 10, 64)
			if err != nil {
				return command.UsageError(fmt.Errorf("worker %q: want its number, see hangar worker list", args[0]))
			}
			return callNodes(c, cmd, adminclient.GetWorkerInfo(adminv2.WhichWorker{ID: &number}), printWorker)
		},
	}

	cmd.Flags().String("node", "", "the node's id or a prefix of it")
	_ = cmd.MarkFlagRequired("node") // fails only for a flag that does not exist
	c.CompleteFlag(cmd, "node", nodeNames)
	return cmd
}

func printWorker(p *terminal.Page, m adminv2.PerNode[adminv2.WorkerInfo]) {
	for _, id := range succeeded(m) {
		w := m.Success[id]
		t := terminal.NewTable()
		t.Row(terminal.Strong("Worker"), w.Name)
		t.Row("Node", id)
		t.Row("State", stateCell(w.State))
		t.RowIfSet("Progress", text(w.Progress))
		t.RowIfSet("Queue", optional(w.QueueLength, terminal.Count))
		t.RowIfSet("Tranquility", optional(w.Tranquility, strconv.Itoa))
		t.RowIfSet("Persistent errors", optional(w.PersistentErrors, terminal.Count))
		t.Row("Errors", terminal.Count(w.Errors))
		if w.LastError != nil {
			t.Row("Last error", terminal.Bad(w.LastError.Message+", "+p.Ago(w.LastError.SecsAgo)))
		}

		for _, line := range w.Freeform {
			t.Row("Note", line)
		}
		p.Table(t)
	}
}

func workerGet(c *command.CLI) *cobra.Command {
	return onNodes(c, &cobra.Command{
		Use: "get [VARIABLE]", Short: "Show the run-time variables of nodes", Args: cobra.MaximumNArgs(1),
		Example: "  hangar worker get\n  hangar worker get scrub-tranquility --node 8f3a",
		RunE: func(cmd *cobra.Command, args []string) error {
			var in adminv2.WhichVariable
			if len(args) > 0 {
				in.Variable = &args[0]
			}

			return callNodes(c, cmd, adminclient.GetWorkerVariable(in), func(p *terminal.Page, m adminv2.PerNode[map[string]string]) {
				t := terminal.NewTable("NODE", "VARIABLE", "VALUE")
				for _, id := range succeeded(m) {
					for _, name := range slices.Sorted(maps.Keys(m.Success[id])) {
						t.Row(command.ShortID(id), name, m.Success[id][name])
					}
				}
				p.List(t, "There are no variables")
			})
		},
	})
}

func workerSet(c *command.CLI) *cobra.Command {
	return onNodes(c, &cobra.Command{
		Use: "set VARIABLE VALUE", Short: "Change a run-time variable of nodes", Args: cobra.ExactArgs(2),
		Long: `Change a run-time variable of nodes; the value survives restarts. NAME-tranquility
throttles a worker: it sleeps that many times as long as it works, or adapts to the
load with adaptive. NAME-interval is the approximate time between automatic runs,
such as 7d, or off.`,
		Example: "  hangar worker set scrub-tranquility 2\n  hangar worker set scrub-tranquility 10 --node 8f3a\n  hangar worker set repair-tables-interval 7d",
		RunE: func(cmd *cobra.Command, args []string) error {
			return callNodes(c, cmd, adminclient.SetWorkerVariable(adminv2.VariableChange{Variable: &args[0], Value: &args[1]}), done[adminv2.Variable](args[0]+" is "+args[1]))
		},
	})
}

func variableNames(c *command.CLI, cmd *cobra.Command) ([]cobra.Completion, error) {
	m, err := command.Fetch(c, cmd, adminclient.GetWorkerVariable(adminv2.WhichVariable{}).With("node", "*"))
	names := map[string]string{}
	for _, variables := range m.Success {
		maps.Copy(names, variables)
	}
	return slices.Sorted(maps.Keys(names)), err
}
