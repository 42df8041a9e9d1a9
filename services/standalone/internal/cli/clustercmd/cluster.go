package clustercmd

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// nodeState says whether the node is heard of.
func nodeState(p *terminal.Page, n adminv2.NodeStatus) terminal.Cell {
	switch {
	case n.IsUp && n.Failing != "":
		return terminal.Bad("up, NO WRITES")
	case n.IsUp:
		return terminal.Good("up")
	case n.LastSeenSecsAgo != nil:
		return terminal.Bad("DOWN, last seen " + p.Ago(*n.LastSeenSecsAgo))
	}
	return terminal.Bad("DOWN")
}

// processOf is the id of the node's process on its host.
func processOf(n adminv2.NodeStatus) string {
	if n.PID == 0 {
		return ""
	}
	return strconv.Itoa(n.PID)
}

// stores says whether the node is of a service that keeps data.
func stores(n adminv2.NodeStatus) bool { return n.Duty != "" }

// freeSpace is how much of the node's disk is left; little is a warning. What nodes
// share is told of the first: shown has the file systems that were.
func freeSpace(n adminv2.NodeStatus, shown map[string]string) terminal.Cell {
	const little = 0.1
	if n.Dir == "" && !stores(n) {
		return terminal.Cell{} // it only runs there
	}

	for _, p := range []*adminv2.FreeSpace{n.DataPartition, n.MetadataPartition} {
		if p == nil || p.Total <= 0 {
			continue
		}
		if first := shown[p.FileSystem]; first != "" {
			return terminal.Faint("shared with " + first)
		}
		if p.FileSystem != "" {
			shown[p.FileSystem] = command.ShortID(n.ID)
		}

		part := float64(p.Available) / float64(p.Total)
		text := fmt.Sprintf("%s (%.0f %%)", terminal.Bytes(p.Available), 100*part)
		if part < little {
			return terminal.Warn(text)
		}
		return terminal.Faint(text)
	}
	return terminal.Cell{}
}

func statusCommand(c *command.CLI) *cobra.Command {
	var verbose bool
	cmd := &cobra.Command{
		Use: "status", GroupID: "cluster", Short: "Check the store: its machines, free space, backups and problems", Args: cobra.NoArgs,
		Long: `Show the nodes of the cluster. For joined machines, show one row per machine, and
which machines may fail without an outage. A multi-disk server gets one row per disk.
Each problem follows with its next step. Problems do not change the exit code: in a
script, use hangar health.`,
		Example: "  hangar status\n  hangar status --verbose\n  hangar --data /var/lib/hangar status\n  hangar --endpoint http://10.0.0.1:3903 status --json",
		RunE: command.Runs(c, adminclient.GetClusterStatus, func(p *terminal.Page, s adminv2.ClusterStatus) {
			if s.Disks != nil {
				printDisks(p, s.Disks)
				p.Line()
			}
			switch {
			case s.Overview != nil && !verbose:
				printMachines(p, s)
			case s.Disks != nil && !verbose:
				printNotes(p, s)
			default:
				printStatus(p, s)
			}
			printBackups(p, s.Backups)
		}),
	}
	cmd.Flags().BoolVar(&verbose, "verbose", false, "show every node, with process ids and connections")
	return cmd
}

func printStatus(p *terminal.Page, s adminv2.ClusterStatus) {
	t := terminal.NewTable("ID", "SERVICE", "STATE", "DUTY", "ZONE", ">CAPACITY", ">FREE", "HOST", ">PROCESS", "DIRECTORY")
	var idle []adminv2.NodeStatus
	shown := map[string]string{}
	slices.SortStableFunc(s.Nodes, func(a, b adminv2.NodeStatus) int { return cmp.Compare(a.Service, b.Service) })
	for _, n := range s.Nodes {
		zone, capacity := n.Zone, ""
		if n.Role != nil {
			zone, capacity = n.Role.Zone, optional(n.Role.Capacity, terminal.Bytes)
		} else if stores(n) && n.IsUp {
			idle = append(idle, n)
		}
		t.Row(command.ShortID(n.ID), n.Service, nodeState(p, n), duty(string(n.Duty)), zone, capacity, freeSpace(n, shown), text(n.Hostname), processOf(n), n.Dir)
	}

	p.Table(t)
	p.Line()
	printFailing(p, s)
	printTransports(p, s.Nodes)
	p.Line("Layout version ", s.LayoutVersion)
	p.Line("Feature level ", int(s.FeatureLevel))

	printNotes(p, s)
	if s.Overview != nil {
		printOverview(p, s.Overview)
	} else if len(idle) > 0 {
		p.Line()
		names := make([]string, len(idle))
		for i, n := range idle {
			names[i] = command.ShortID(n.ID)
		}
		zone := ""
		if idle[0].Zone == "" {
			zone = " --zone ZONE"
		}
		p.Line("Without a role: ", strings.Join(names, ", "))
		p.Line("Assign one with: hangar layout assign ", names[0], zone, " --capacity SIZE")
	}
}

// printFailing says why nodes take no writes, unless the list of problems does. That list covers the
// nodes of the layout.
func printFailing(p *terminal.Page, s adminv2.ClusterStatus) {
	for _, n := range s.Nodes {
		inLayout := n.Role != nil || n.Duty != adminv2.DutyNone
		listed := inLayout && s.Problems != nil
		if !listed && n.IsUp && n.Failing != "" {
			p.Line(terminal.Bad(n.Service+" node "+command.ShortID(n.ID)+" refuses writes"), ": ", n.Failing)
		}
	}
}

// printNotes prints outdated processes, limits, the running layout change and warnings.
func printNotes(p *terminal.Page, s adminv2.ClusterStatus) {
	if limit := s.MaxFeatureLevel; limit != 0 && limit < s.FeatureLevel {
		p.Line(terminal.Warn(fmt.Sprintf("The feature level is already %d, and HANGAR_MAX_FEATURE_LEVEL=%d cannot lower it", s.FeatureLevel, limit)))
	} else if limit != 0 {
		p.Line("HANGAR_MAX_FEATURE_LEVEL holds the feature level at ", int(limit), ": unset it once you no longer need to roll back")
	}

	for _, n := range s.Outdated {
		p.Line(terminal.Warn("Upgrade these nodes to raise the feature level: " + n))
	}
	for _, l := range s.ZoneLimits {
		printLimit(p, l)
	}

	if s.Change != nil {
		printChange(p, s.Change, time.Since(s.Change.StartedAt) > heldAfter)
	}
	if s.SharedStorage != "" && s.Disks == nil { // the summary of the disks says it too
		p.Line(terminal.Warn(s.SharedStorage))
	}
	printProblems(p, s.Problems)
}

// duty says what a node is needed for.
func duty(d string) terminal.Cell {
	switch d {
	case "joining", "leaving":
		return terminal.Warn(d)
	}
	return terminal.Faint(d)
}

func nodeCommand(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "node", GroupID: "advanced", Short: "Inspect individual nodes",
		Long:    `A node is identified by its id or a prefix of it.`,
		Example: "  hangar node list\n  hangar node statistics --node 8f3a",
	}
	cmd.AddCommand(nodeList(c), nodeInfo(c), nodeStatistics(c), nodeWaitCommand(c))
	return cmd
}

func nodeList(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List all nodes with their addresses and versions", Args: cobra.NoArgs,
		Example: "  hangar node list",
		RunE: command.Runs(c, adminclient.GetClusterStatus, func(p *terminal.Page, s adminv2.ClusterStatus) {
			t := terminal.NewTable("ID", "SERVICE", "STATE", "VERSION", "ADDRESS", "K2V ADDRESS", "HOST")
			for _, n := range s.Nodes {
				t.Row(command.FullID(n.ID), n.Service, nodeState(p, n), cmp.Or(n.Version, text(n.GarageVersion)), text(n.Addr), n.K2VAddr, text(n.Hostname))
			}
			p.Table(t)
		}),
	}
}

func nodeInfo(c *command.CLI) *cobra.Command {
	return runsOnNodes(c, &cobra.Command{
		Use: "info", Short: "Show versions and hosts of nodes", Args: cobra.NoArgs,
		Example: "  hangar node info\n  hangar node info --node 8f3a",
	}, adminclient.GetNodeInfo, func(p *terminal.Page, m adminv2.PerNode[adminv2.NodeInfo]) {
		t := terminal.NewTable("ID", "SERVICE", "VERSION", "STORE", "HOST")
		for _, id := range succeeded(m) {
			n := m.Success[id]
			t.Row(command.FullID(id), n.Service, cmp.Or(n.Version, n.GarageVersion), n.DBEngine, text(n.Hostname))
		}
		p.Table(t)
	})
}

func nodeStatistics(c *command.CLI) *cobra.Command {
	return runsOnNodes(c, &cobra.Command{
		Use: "statistics", Short: "Show the data and the queues of nodes", Args: cobra.NoArgs,
		Example: "  hangar node statistics\n  hangar node statistics --node 8f3a",
	}, adminclient.GetNodeStatistics, printFigures)
}

func printFigures(p *terminal.Page, m adminv2.PerNode[adminv2.NodeStatistics]) {
	for i, id := range succeeded(m) {
		n := m.Success[id]
		if i > 0 {
			p.Line()
		}
		p.Line(terminal.Strong("Node " + command.ShortID(id)))
		p.Text(n.Freeform)
		printDirectories(p, n)
	}
}

func printDirectories(p *terminal.Page, n adminv2.NodeStatistics) {
	if len(n.Directories) == 0 {
		return
	}

	t := terminal.NewTable("DIRECTORY", "STATE", ">CAPACITY", ">USED", ">LIVE", ">BLOCKS", ">FREE ON DISK")
	for _, d := range n.Directories {
		capacity := "the disk"
		if d.CapacityBytes > 0 {
			capacity = terminal.Bytes(d.CapacityBytes)
		}

		state := terminal.Good(d.State)
		switch d.State {
		case "full", "failing":
			state = terminal.Bad(d.State)
		case "draining", "empty":
			state = terminal.Warn(d.State)
			capacity = ""
		}
		t.Row(d.Path, state, capacity, terminal.Bytes(d.UsedBytes), terminal.Bytes(d.LiveBytes), terminal.Count(d.LiveBlocks), terminal.Bytes(d.FreeBytes))
	}

	p.Table(t)
	for _, d := range n.Directories {
		if d.Why != "" {
			p.Line(terminal.Bad(d.Path+" is "+d.State), ": ", d.Why)
		}
	}
}

func statsCommand(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "stats", GroupID: "advanced", Short: "Count the buckets, objects and bytes of the whole cluster", Args: cobra.NoArgs,
		Example: "  hangar stats\n  hangar stats --json",
		RunE:    command.Runs(c, adminclient.GetClusterStatistics, printClusterStatistics),
	}
}

func printClusterStatistics(p *terminal.Page, s adminv2.ClusterStatistics) {
	p.Text(s.Freeform)
	t := terminal.NewTable()
	t.RowIfSet("Size of objects", optional(s.TotalObjectBytes, terminal.Bytes))
	t.RowIfSet("Free for data", optional(s.DataAvail, terminal.Bytes))
	t.RowIfSet("Free for metadata", optional(s.MetadataAvail, terminal.Bytes))
	if s.IncompleteAvailInfo != nil && *s.IncompleteAvailInfo {
		t.Row("Free space", terminal.Warn("not reported by some nodes"))
	}
	p.Table(t)
}

// done prints which nodes did something.
func done[T any](what string) func(*terminal.Page, adminv2.PerNode[T]) {
	return func(p *terminal.Page, m adminv2.PerNode[T]) {
		for _, id := range succeeded(m) {
			p.Line("Node ", command.ShortID(id), ": ", what)
		}
		if len(m.Success)+len(m.Error) == 0 {
			p.Line("No node was queried")
		}
	}
}
