package clustercmd

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// heldAfter is how long a change stands still before it counts as held up: until
// then nodes that have not answered yet are no news.
const heldAfter = 10 * time.Second

// printChange says line by line how far the change is.
func printChange(p *terminal.Page, l *adminv2.ChangeJSON, held bool) {
	p.Line("Version ", l.Version, " has been in progress since ", l.StartedAt.Local().Format(time.DateTime))
	for _, s := range l.Services {
		p.Line("  ", progressLine(s))
		if held {
			printWaiting(p, s)
		}
	}
	for _, n := range l.Skipped {
		p.Line("  node ", command.ShortID(n), " is treated as dead")
	}
}

// printWaiting says for whom the change waits.
func printWaiting(p *terminal.Page, s adminv2.Service) {
	for _, n := range s.WaitingFor {
		who := "waiting"
		if !n.Node.IsZero() {
			who = "waiting for node " + command.ShortID(n.Node.String())
		}
		p.Line("    ", terminal.Warn(who), " ", n.Reason, " (", terminal.Plural(int64(n.Partitions), "partition"), ")")
	}
}

// progressLine is a service's progress in one line.
func progressLine(s adminv2.Service) string {
	out := fmt.Sprintf("%s: %s, %d of %d partitions", s.Service, s.Phase, s.PartitionsDone, s.PartitionsTotal)
	if s.ItemsTotal > 0 {
		out += fmt.Sprintf(", %d of %d items", s.ItemsDone, s.ItemsTotal)
	}
	if s.BytesTotal > 0 {
		out += fmt.Sprintf(", %s of %s", terminal.Bytes(s.BytesDone), terminal.Bytes(s.BytesTotal))
	}
	if s.EstimateSeconds != nil {
		out += ", about " + (time.Duration(*s.EstimateSeconds) * time.Second).String() + " left"
	}
	return out
}

// progressBar draws how much is done.
func progressBar(s adminv2.Service) string {
	if s.BytesTotal > 0 && s.PartitionsDone < s.PartitionsTotal {
		return terminal.Bar(float64(s.BytesDone), float64(s.BytesTotal))
	}
	return terminal.Bar(float64(s.PartitionsDone), float64(s.PartitionsTotal))
}

func layoutWatch(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "watch", Short: "Follow the progress of a layout change", Args: cobra.NoArgs,
		Long: `Show the progress of a layout change until it ends: a bar on a terminal, otherwise a
line for each update. Interrupting the command does not stop the change.`,
		Example: "  hangar layout watch",
		RunE:    func(cmd *cobra.Command, _ []string) error { return watchLayout(c, cmd, 0) },
	}
}

// watchLayout follows the change under way, to version unless that is 0, until it is
// over.
func watchLayout(c *command.CLI, cmd *cobra.Command, version uint64) error {
	a, err := awaitLayout(c, cmd, version)
	if err != nil {
		return err
	}

	overview, err := awaitControlHosts(c, cmd)
	if err != nil {
		return err
	}

	return command.Show(c, cmd, a, func(p *terminal.Page, l adminv2.ClusterLayout) {
		p.Line("Layout version ", l.Version, " is ", terminal.Good("in place"))
		if overview != nil {
			printOverview(p, overview)
		}
	})
}

// errSuperseded means that the awaited layout change will not finish.
var errSuperseded = errors.New("was aborted or replaced")

// awaitLayout shows the progress of a change, as watch does, and returns the layout then.
func awaitLayout(c *command.CLI, cmd *cobra.Command, version uint64) (adminclient.Answer, error) {
	a, l, err := command.FetchAnswer(c, cmd, adminclient.GetClusterLayout)
	if err != nil {
		return a, err
	}

	version = cmp.Or(version, l.Version)
	progress := terminal.NewProgress(cmd.OutOrStdout())
	done := ""
	moved := time.Now()
	for poll := patience.NewBackoff(100*time.Millisecond, time.Second); l.Change != nil && l.Version == version; {
		if now := changeText(l.Change, false, false); now != done {
			done = now
			moved = time.Now()
		}
		if !c.JSON() {
			if err := progress.Show(changeText(l.Change, progress.Live(), time.Since(moved) > heldAfter)); err != nil {
				return a, err
			}
		}
		if err := poll.Sleep(cmd.Context()); err != nil {
			return a, err
		}

		if a, l, err = command.FetchAnswer(c, cmd, adminclient.GetClusterLayout); err != nil {
			return a, err
		}
	}

	if err := progress.Clear(); err != nil {
		return a, err
	}
	if l.Version != version {
		err = fmt.Errorf("version %d %w: the layout is at version %d", version, errSuperseded, l.Version)
	}
	return a, err
}

// changeText is the progress, with bars where they can be drawn in place, and with what
// holds the change up.
func changeText(l *adminv2.ChangeJSON, bars, held bool) string {
	p := terminal.NewPage(nil, false, time.Now())
	if !bars {
		printChange(p, l, held)
		return p.String()
	}
	for _, s := range l.Services {
		p.Line(progressBar(s), " ", progressLine(s))
		if held {
			printWaiting(p, s)
		}
	}
	return p.String()
}

func layoutHistory(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "history", Short: "Show recent layout versions", Args: cobra.NoArgs,
		Example: "  hangar layout history",
		RunE: command.Runs(c, adminclient.GetClusterLayoutHistory, func(p *terminal.Page, h adminv2.LayoutHistory) {
			t := terminal.NewTable(">VERSION", "APPLIED", ">NODES", "STATE")
			for _, v := range h.Versions {
				t.Row(v.Version, p.Since(v.AppliedAt), v.StorageNodes, string(v.Outcome))
			}
			p.Table(t)
		}),
	}
}

// at names the version of the layout that an order is about.
func at(version uint64) adminv2.AtVersion { return adminv2.AtVersion{Version: &version} }

// onChange completes a command that acts on a layout change: the one that --version names, or else
// the running one.
func onChange(c *command.CLI, cmd *cobra.Command, run func(*cobra.Command, adminv2.AtVersion) error) *cobra.Command {
	version := cmd.Flags().Uint64("version", 0, "layout version of the running change (default: the current one)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if cmd.Flags().Changed("version") {
			return run(cmd, at(*version))
		}
		l, err := command.Fetch(c, cmd, adminclient.GetClusterLayout)
		if err != nil {
			return err
		}
		if l.Change == nil {
			return errors.New("no layout change is under way")
		}
		return run(cmd, at(l.Version))
	}
	return cmd
}

func layoutSkip(c *command.CLI) *cobra.Command {
	return onChange(c, c.Dangerous(&cobra.Command{
		Use: "skip-dead-nodes", Short: "Stop waiting for nodes that are permanently down", Args: cobra.NoArgs,
		Long: `Let the running layout change continue without the nodes that are down. The command
fails if a partition would lose the majority of its replicas: in that case restart
the nodes, or abort the change.

After a failure, start with hangar recover, which shows a plan for the whole repair.`,
		Example: "  hangar layout skip-dead-nodes",
	}), func(cmd *cobra.Command, change adminv2.AtVersion) error {
		if err := c.Confirm(cmd, "Treat the offline nodes that block the change as dead?"); err != nil {
			return err
		}
		return command.Run(c, cmd, adminclient.ClusterLayoutSkipDeadNodes(adminv2.SkipOrder{AtVersion: change}), func(p *terminal.Page, out adminv2.SkippedNodes) {
			if len(out.AckUpdated) == 0 {
				p.Line("No node that the change needs is down")
			}
			for _, n := range out.AckUpdated {
				p.Line("Node ", string(n), " is treated as dead")
			}
		})
	})
}

func layoutAbort(c *command.CLI) *cobra.Command {
	return onChange(c, &cobra.Command{
		Use: "abort", Short: "Abort the running layout change", Args: cobra.NoArgs,
		Long: `Abort the running layout change: data stays where it was, and the previous roles are
restored. A service that has already finished moving its data keeps its new layout.`,
		Example: "  hangar layout abort",
	}, func(cmd *cobra.Command, change adminv2.AtVersion) error {
		return command.Run(c, cmd, adminclient.AbortClusterLayoutChange(change), printLayout)
	})
}
