package clustercmd

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// hasStaged reports whether the layout has staged changes.
func hasStaged(l adminv2.ClusterLayout) bool {
	return len(l.StagedRoleChanges) > 0 || l.StagedParameters != nil
}

// zonesText describes the zone redundancy of a layout.
func zonesText(s *adminv2.LayoutParameters) string {
	if least := s.ZoneRedundancy; least != nil && *least > 0 {
		return fmt.Sprint("at least ", int(*least))
	}
	return "as many as possible"
}

func layoutCommand(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "layout", GroupID: "cluster", Short: "Assign zones and capacities to nodes",
		Long: `A layout gives each storage node a zone and a capacity. Stage changes with assign,
remove and config, check them with preview, and activate them together with apply.
Data is then rebalanced while the cluster keeps serving; watch shows the progress.`,
		Example: "  hangar layout assign 8f3a --zone cellar --capacity 2T\n  hangar layout remove 51c0\n  hangar layout preview\n  hangar layout apply --wait",
	}
	cmd.AddCommand(layoutShow(c), layoutAssign(c), layoutRemove(c), layoutConfig(c), layoutPreviewCommand(c),
		layoutApply(c), layoutRevert(c), layoutHistory(c), layoutWatch(c), layoutSkip(c), layoutAbort(c), layoutRescue(c), layoutResize(c))
	return cmd
}

func layoutShow(c *command.CLI) *cobra.Command {
	var staged bool
	cmd := &cobra.Command{
		Use: "show", Short: "Show the layout, staged changes and the running change", Args: cobra.NoArgs,
		Example: "  hangar layout show\n  hangar layout show --staged",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if staged {
				return showPreview(c, cmd, 0)
			}
			return command.Run(c, cmd, adminclient.GetClusterLayout, printLayout)
		},
	}
	cmd.Flags().BoolVar(&staged, "staged", false, "preview the staged changes")
	return cmd
}

func layoutPreviewCommand(c *command.CLI) *cobra.Command {
	var mbit float64
	cmd := &cobra.Command{
		Use: "preview", Short: "Preview the staged changes", Args: cobra.NoArgs,
		Long: `Preview the staged changes: how much data each node will store, how much is copied
and how long that takes, and which failures the cluster will tolerate.`,
		Example: "  hangar layout preview\n  hangar layout preview --mbit 40",
		RunE:    func(cmd *cobra.Command, _ []string) error { return showPreview(c, cmd, mbit) },
	}
	cmd.Flags().Float64Var(&mbit, "mbit", 100, "bandwidth at which a node receives data, in Mbit/s")
	return cmd
}

func layoutRemove(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "remove NODE…", Short: "Stage the removal of nodes, alive or dead", Args: cobra.MinimumNArgs(1),
		ValidArgsFunction: c.CompleteArgs(true, nodeNames),
		Example:           "  hangar layout remove 51c0\n  hangar layout remove 51c0 77ab",
		RunE: func(cmd *cobra.Command, args []string) error {
			var roles []adminv2.RoleChange
			for _, prefix := range args {
				id, err := c.FindNode(cmd, prefix)
				if err != nil {
					return err
				}
				roles = append(roles, adminv2.RoleChange{ID: id, Remove: new(true)})
			}
			return stageLayout(c, cmd, adminv2.LayoutUpdate{Roles: roles})
		},
	}
}

func stageLayout(c *command.CLI, cmd *cobra.Command, in adminv2.LayoutUpdate) error {
	return command.Run(c, cmd, adminclient.UpdateClusterLayout(in), printLayout)
}

func layoutAssign(c *command.CLI) *cobra.Command {
	var zone, capacity string
	var witness bool
	tags := []string{}
	cmd := &cobra.Command{
		Use: "assign NODE", Short: "Stage a role for a node", Args: cobra.ExactArgs(1),
		ValidArgsFunction: c.CompleteArgs(false, nodeNames),
		Example:           "  hangar layout assign 8f3a --capacity 2T\n  hangar layout assign 8f3a --zone cellar --capacity 2T\n  hangar layout assign 8f3a --capacity 10G --witness",
		RunE: func(cmd *cobra.Command, args []string) error {
			n, err := terminal.ParseBytes(capacity)
			if err != nil {
				return command.UsageError(err)
			}

			id, err := c.FindNode(cmd, args[0])
			if err == nil {
				err = confirmCapacity(c, cmd, id, n)
			}
			if err != nil {
				return err
			}
			if zone == "" {
				if zone, err = zoneOf(c, cmd, id); err != nil {
					return err
				}
			}

			role := adminv2.RoleChange{ID: id, Zone: &zone, Capacity: &n, Tags: tags}
			if cmd.Flags().Changed("witness") {
				role.Witness = &witness
			}
			return stageLayout(c, cmd, adminv2.LayoutUpdate{Roles: []adminv2.RoleChange{role}})
		},
	}

	cmd.Flags().StringVar(&zone, "zone", "", "zone of the node; replicas go to different zones (default: its current zone, or its HANGAR_ZONE)")
	cmd.Flags().StringVar(&capacity, "capacity", "", "storage capacity of the node, such as 500GB or 2TiB")
	cmd.Flags().BoolVar(&witness, "witness", false, "make the block node a witness, which stores blocks only while another node lacks them")
	cmd.Flags().StringSliceVar(&tags, "tag", tags, "a descriptive label (repeatable)")
	_ = cmd.MarkFlagRequired("capacity") // fails only for a flag that does not exist
	return cmd
}

// zoneOf returns the zone of a node's role, or else the zone that the node reports.
func zoneOf(c *command.CLI, cmd *cobra.Command, id string) (string, error) {
	s, err := command.Fetch(c, cmd, adminclient.GetClusterStatus)
	if err != nil {
		return "", err
	}

	for _, n := range s.Nodes {
		switch {
		case command.FullID(n.ID) != command.FullID(id):
		case n.Role != nil:
			return n.Role.Zone, nil
		case n.Zone != "":
			return n.Zone, nil
		}
	}
	return "", fmt.Errorf("node %s has no zone: pass --zone, or set HANGAR_ZONE on the node", command.ShortID(id))
}

func layoutConfig(c *command.CLI) *cobra.Command {
	var redundancy, consistency string
	var partitions, copies, metadataCopies int
	cmd := &cobra.Command{
		Use: "config", Short: "Stage the replication factor, zone redundancy or partition count, or set the consistency mode at once", Args: cobra.NoArgs,
		Example: "  hangar layout config --copies 3\n  hangar layout config --redundancy 2\n  hangar layout config --redundancy maximum\n  hangar layout config --partitions 4096\n  hangar layout config --consistency degraded",
		RunE: func(cmd *cobra.Command, _ []string) error {
			parameters := adminv2.LayoutParameters{Partitions: partitions, Copies: copies, Consistency: catalog.Consistency(consistency)}
			if redundancy != "" {
				zones, err := strconv.Atoi(redundancy)
				if redundancy != "maximum" && (err != nil || zones < 1) {
					return command.UsageError(fmt.Errorf("--redundancy %q: want a number of zones, or maximum", redundancy))
				}
				parameters.ZoneRedundancy = new(adminv2.ZoneRedundancy(zones))
			}

			if cmd.Flags().Changed("copies") && copies < 1 {
				return command.UsageError(errors.New("--copies must be at least 1"))
			}
			parameters.MetadataCopies = metadataCopies
			if cmd.Flags().Changed("metadata-copies") && metadataCopies < 1 {
				return command.UsageError(errors.New("--metadata-copies must be at least 1"))
			}
			if consistency == "dangerous" {
				if err := c.Confirm(cmd, "Acknowledge writes after only one node has stored them, at the risk of losing them?"); err != nil {
					return err
				}
			}
			return stageLayout(c, cmd, adminv2.LayoutUpdate{Parameters: &parameters})
		},
	}

	cmd.Flags().IntVar(&copies, "copies", 0, "replication factor, 1 to 7")
	cmd.Flags().IntVar(&metadataCopies, "metadata-copies", 0, "replication factor of metadata, if higher (default: --copies, plus one with a witness)")
	cmd.Flags().StringVar(&redundancy, "redundancy", "", "minimum number of zones that each partition spans: a number, or maximum")
	cmd.Flags().IntVar(&partitions, "partitions", 0, "4096 splits the partitions, so that many nodes of different sizes can be filled; this cannot be undone")
	cmd.Flags().StringVar(&consistency, "consistency", "", "consistent, degraded (reads may be stale) or dangerous (writes may be lost)")
	cmd.MarkFlagsOneRequired("copies", "metadata-copies", "redundancy", "partitions", "consistency")
	c.CompleteFlag(cmd, "copies", command.Words("1", "2", "3"))
	c.CompleteFlag(cmd, "redundancy", command.Words("maximum", "1", "2", "3"))
	c.CompleteFlag(cmd, "consistency", command.Words("consistent", "degraded", "dangerous"))
	return c.Dangerous(cmd)
}

// fetchPreview requests a preview of the staged changes.
func fetchPreview(c *command.CLI, cmd *cobra.Command, mbit float64) (a adminclient.Answer, p adminv2.LayoutPreview, err error) {
	if err := needStaged(c, cmd); err != nil {
		return a, p, err
	}
	query := url.Values{}
	if mbit > 0 {
		query.Set("mbit", strconv.FormatFloat(mbit, 'f', -1, 64))
	}
	a, p, err = command.FetchAnswer(c, cmd, adminclient.PreviewClusterLayoutChanges.WithQuery(query))
	if err == nil && p.Error != "" {
		err = errors.New(p.Error)
	}
	return a, p, err
}

// needStaged returns an error if no layout change is staged.
func needStaged(c *command.CLI, cmd *cobra.Command) error {
	l, err := command.Fetch(c, cmd, adminclient.GetClusterLayout)
	if err == nil && !hasStaged(l) {
		return errors.New("nothing is staged: stage changes first with hangar layout assign, remove or config")
	}
	return err
}

func showPreview(c *command.CLI, cmd *cobra.Command, mbit float64) error {
	a, _, err := fetchPreview(c, cmd, mbit)
	if err != nil {
		return err
	}
	return command.Show(c, cmd, a, func(p *terminal.Page, l adminv2.LayoutPreview) {
		p.Text(strings.Join(l.Message, "\n"))
		p.Line()
		apply := fmt.Sprint("hangar layout apply --version ", l.NewLayout.Version)
		if a.Revision != "" {
			apply += " --if-revision " + a.Revision
		}
		p.Line("Apply with: ", apply)
	})
}

// printPreview prints a preview to standard error, ahead of a confirmation.
func printPreview(cmd *cobra.Command, preview adminv2.LayoutPreview) error {
	p := command.Warnings(cmd)
	p.Text(strings.Join(preview.Message, "\n"))
	p.Line()
	return p.Flush()
}

func layoutApply(c *command.CLI) *cobra.Command {
	var version uint64
	var revision string
	var wait bool
	cmd := &cobra.Command{
		Use: "apply", Short: "Apply the staged changes", Args: cobra.NoArgs,
		Long: `Apply the staged changes. Without --version, the command shows a preview and asks
for confirmation. It fails if the staged changes differ from that preview by then.
To apply a preview that you have seen earlier, pass the --version and --if-revision
that hangar layout preview printed.`,
		Example: "  hangar layout apply\n  hangar layout apply --version 4 --if-revision 57 --wait",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := awaitControlMove(c, cmd); err != nil {
				return err
			}

			if !cmd.Flags().Changed("version") {
				a, p, err := fetchPreview(c, cmd, 0)
				if err != nil {
					return err
				}
				if err := printPreview(cmd, p); err != nil {
					return err
				}
				revision = cmp.Or(revision, confirmedRevision(cmd, a.Revision))
				version = p.NewLayout.Version
				if err := c.Confirm(cmd, fmt.Sprintf("Apply version %d?", version)); err != nil {
					return err
				}
			} else if err := needStaged(c, cmd); err != nil {
				return err
			}
			return applyLayout(c, cmd, version, revision, wait)
		},
	}

	cmd.Flags().Uint64Var(&version, "version", 0, "the new layout version: one more than the version in hangar layout show")
	cmd.Flags().StringVar(&revision, "if-revision", "", "fail if anything was staged after the preview that printed this value")
	cmd.Flags().BoolVar(&wait, "wait", false, "show the progress until all data is in place")
	return c.Dangerous(cmd)
}

// confirmedRevision returns the revision of a preview as a precondition, unless --yes has accepted
// whatever is staged.
func confirmedRevision(cmd *cobra.Command, revision string) string {
	if yes := cmd.Flag("yes"); yes != nil && yes.Value.String() == "true" {
		return ""
	}
	return revision
}

// awaitControlMove waits while the control state moves between machines, as it does after a third one
// has joined. Meanwhile a layout change fails with a conflict. The move also gives every record a new
// revision, so the wait must precede the read that a precondition refers to.
func awaitControlMove(c *command.CLI, cmd *cobra.Command) error {
	_, err := awaitControlHosts(c, cmd)
	if errors.Is(err, errControlPending) {
		return nil
	}
	return err
}

// applyLayout applies the staged changes. Given a revision, it fails if they have changed since.
func applyLayout(c *command.CLI, cmd *cobra.Command, version uint64, revision string, wait bool) error {
	a, err := c.Call(cmd, adminclient.ApplyClusterLayout(at(version)).IfUnchanged(revision).Request)
	if err != nil {
		return err
	}
	if wait {
		return watchLayout(c, cmd, version)
	}
	return command.Show(c, cmd, a, func(p *terminal.Page, l adminv2.AppliedLayout) { printLayout(p, l.Layout) })
}

func layoutRevert(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "revert", Short: "Discard the staged changes", Args: cobra.NoArgs,
		Example: "  hangar layout revert",
		RunE:    command.Runs(c, adminclient.RevertClusterLayout, printLayout),
	}
}

func printLayout(p *terminal.Page, l adminv2.ClusterLayout) {
	t := terminal.NewTable("ID", "SERVICE", "ZONE", ">CAPACITY", ">USABLE", ">PARTITIONS", "TAGS")
	for _, r := range l.Roles {
		if r.Service != "" && r.Capacity == nil {
			continue // gateways and admin nodes are listed by hangar status
		}
		partitions := strconv.Itoa(r.StoredPartitions)
		if r.Witness {
			partitions = "witness"
		}
		t.Row(command.FullID(r.ID), r.Service, r.Zone, optional(r.Capacity, terminal.Bytes), terminal.Bytes(r.UsableCapacity), partitions, strings.Join(r.Tags, ","))
	}

	p.Table(t)
	p.Line()
	p.Line("Layout version ", l.Version)
	if s := l.Parameters; s != nil {
		if s.Copies > 0 {
			p.Line("Replication factor: ", s.Copies)
		}
		if s.MetadataCopies > 0 {
			p.Line("Metadata replication factor: ", s.MetadataCopies)
		}
		p.Line("Zone redundancy: ", zonesText(s), ". Consistency: ", cmp.Or(string(s.Consistency), "-"))
	}

	if l.Change != nil {
		p.Line()
		printChange(p, l.Change, time.Since(l.Change.StartedAt) > heldAfter)
	}

	for _, r := range l.StagedRoleChanges {
		if r.Remove {
			p.Line(terminal.Warn("Staged: remove " + command.FullID(r.ID)))
			continue
		}
		capacity := ""
		if r.Capacity != nil {
			capacity = optional(*r.Capacity, terminal.Bytes)
		}
		if r.Witness {
			capacity += ", as the witness"
		}
		p.Line(terminal.Warn("Staged: " + command.FullID(r.ID) + " in zone " + text(r.Zone) + ", " + capacity))
	}

	if s := l.StagedParameters; s != nil && s.Partitions > 0 {
		p.Line(terminal.Warn(fmt.Sprintf("Staged: %d partitions", s.Partitions)))
	}
	if s := l.StagedParameters; s != nil && s.Copies > 0 {
		p.Line(terminal.Warn(fmt.Sprintf("Staged: replication factor: %d", s.Copies)))
	}
	if s := l.StagedParameters; s != nil && s.MetadataCopies > 0 {
		p.Line(terminal.Warn(fmt.Sprintf("Staged: metadata replication factor: %d", s.MetadataCopies)))
	}
	if s := l.StagedParameters; s != nil && (s.Partitions == 0 && s.Copies == 0 && s.MetadataCopies == 0 || l.Parameters == nil || zonesText(s) != zonesText(l.Parameters)) {
		p.Line(terminal.Warn("Staged: zone redundancy: " + zonesText(s)))
	}

	if hasStaged(l) {
		p.Line()
		p.Line("Apply with: hangar layout apply")
	}
}

// maxCapacityRatio is the largest ratio of assigned capacity to disk size that needs no
// confirmation. The ratio allows for a planned larger disk, but catches a mistyped extra digit.
const maxCapacityRatio = 3

// confirmCapacity asks for confirmation if a capacity far exceeds the node's disk. Without a
// terminal, confirmCapacity only warns, because scripts may assign capacity before the disks are
// installed.
func confirmCapacity(c *command.CLI, cmd *cobra.Command, id string, capacity int64) error {
	s, err := command.Fetch(c, cmd, adminclient.GetClusterStatus)
	if err != nil {
		return err
	}

	for _, n := range s.Nodes {
		disk := cmp.Or(n.DataPartition, n.MetadataPartition)
		if command.FullID(n.ID) != command.FullID(id) || disk == nil || disk.Total <= 0 || capacity/maxCapacityRatio <= disk.Total {
			continue
		}
		doubt := fmt.Sprintf("%s is far larger than the disk of node %s (%s)", terminal.Bytes(capacity), command.ShortID(id), terminal.Bytes(disk.Total))
		if terminal.Is(cmd.InOrStdin()) {
			return c.Confirm(cmd, doubt+". Continue?")
		}
		_, err := fmt.Fprintln(cmd.ErrOrStderr(), "Warning: "+doubt+". The layout assigns data in proportion to capacity.")
		return err
	}
	return nil
}
