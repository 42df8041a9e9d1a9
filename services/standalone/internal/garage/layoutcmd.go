package garage

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

const stagedAdvice = "Role changes are staged but not yet committed.\nReview them with `garage layout show`,\nand commit them with `garage layout apply`."

func (c *CommandLine) layoutCommand() *cobra.Command {
	revert := c.remote("revert", "Drop the staged changes", cobra.NoArgs, func(s session, _ []string) error {
		return report(s, adminclient.RevertClusterLayout, "The staged changes have been canceled.")
	})
	history := c.remote("history", "List the versions of the layout", cobra.NoArgs, func(s session, _ []string) error {
		return show(s, adminclient.GetClusterLayoutHistory, printHistory)
	})
	return group("layout", "Manage the role of the node",
		c.assignCommand(), c.applyCommand(), c.layoutConfigCommand(), confirmed(revert), history,
		c.remote("show", "Show the layout and the staged changes", cobra.NoArgs, showLayout),
		refused("remove", severalNodes), refused("skip-dead-nodes", severalNodes),
	)
}

func (c *CommandLine) assignCommand() *cobra.Command {
	var zone, capacity string
	var tags []string
	cmd := c.remote("assign NODE...", "Stage a role", cobra.MinimumNArgs(1), func(s session, prefixes []string) error {
		if s.Flags().Changed("gateway") || s.Flags().Changed("replace") {
			return errors.New("--gateway and --replace need several nodes. " + severalNodes)
		}
		status, err := fetch(s, adminclient.GetClusterStatus)
		if err != nil {
			return err
		}
		layout, err := fetch(s, adminclient.GetClusterLayout)
		if err != nil {
			return err
		}

		var update adminv2.LayoutUpdate
		for _, prefix := range prefixes {
			matches := slices.DeleteFunc(slices.Clone(status.Nodes), func(n adminv2.NodeStatus) bool { return !strings.HasPrefix(n.ID, prefix) })
			if len(matches) != 1 {
				return fmt.Errorf("%d nodes match '%s'", len(matches), prefix)
			}
			role, err := changeRole(latestRole(layout, matches[0].ID), zone, capacity, tags)
			if err != nil {
				return err
			}
			update.Roles = append(update.Roles, role)
		}
		return report(s, adminclient.UpdateClusterLayout(update), stagedAdvice)
	})
	cmd.Flags().StringVarP(&zone, "zone", "z", "", "zone of the node")
	cmd.Flags().StringVarP(&capacity, "capacity", "c", "", "capacity of the node, which does not limit its data")
	cmd.Flags().StringArrayVarP(&tags, "tag", "t", nil, "tag of the node")
	cmd.Flags().BoolP("gateway", "g", false, "not supported")
	cmd.Flags().StringArray("replace", nil, "not supported")
	return cmd
}

// latestRole returns the staged role of a node, or else its current one. It has only the id if the
// node has neither.
func latestRole(layout adminv2.ClusterLayout, id string) adminv2.RoleChange {
	for _, r := range layout.StagedRoleChanges {
		if r.ID == id && r.Capacity != nil {
			return adminv2.RoleChange{ID: id, Zone: r.Zone, Capacity: *r.Capacity, Tags: r.Tags}
		}
	}
	for _, r := range layout.Roles {
		if r.ID == id {
			return adminv2.RoleChange{ID: id, Zone: &r.Zone, Capacity: r.Capacity, Tags: r.Tags}
		}
	}
	return adminv2.RoleChange{ID: id}
}

// changeRole applies the flags that are not empty.
func changeRole(role adminv2.RoleChange, zone, capacity string, tags []string) (adminv2.RoleChange, error) {
	if zone != "" {
		role.Zone = &zone
	}
	if len(tags) > 0 {
		role.Tags = tags
	}
	if capacity != "" {
		size, err := parseSize(capacity)
		if err != nil {
			return role, err
		}
		role.Capacity = &size
	}

	if role.Zone == nil || role.Capacity == nil {
		return role, errors.New("specify a zone with -z and a capacity with -c")
	}
	return role, nil
}

func (c *CommandLine) applyCommand() *cobra.Command {
	var version uint64
	cmd := c.remote("apply", "Apply the staged changes", cobra.NoArgs, func(s session, _ []string) error {
		if !s.Flags().Changed("version") {
			return errors.New("specify the new version with --version: see garage layout show")
		}
		return show(s, adminclient.ApplyClusterLayout(adminv2.AtVersion{Version: &version}), func(w io.Writer, applied adminv2.AppliedLayout) {
			fmt.Fprintf(w, "%s\n\nNew cluster layout has been applied.\n", strings.Join(applied.Message, "\n"))
		})
	})
	cmd.Flags().Uint64Var(&version, "version", 0, "the current version plus one")
	return cmd
}

func (c *CommandLine) layoutConfigCommand() *cobra.Command {
	var redundancy string
	cmd := c.remote("config", "Stage the zone redundancy", cobra.NoArgs, func(s session, _ []string) error {
		zones, err := strconv.Atoi(redundancy)
		if redundancy != "none" && redundancy != "max" && redundancy != "maximum" && (err != nil || zones < 1) {
			return errors.New("specify a number of zones or max with -r")
		}
		update := adminv2.LayoutUpdate{Parameters: &adminv2.LayoutParameters{ZoneRedundancy: new(adminv2.ZoneRedundancy(zones))}}
		return report(s, adminclient.UpdateClusterLayout(update), "The zone redundancy is staged.")
	})
	cmd.Flags().StringVarP(&redundancy, "redundancy", "r", "", "a number of zones, or max")
	return cmd
}

func showLayout(s session, _ []string) error {
	layout, err := fetch(s, adminclient.GetClusterLayout)
	if err != nil {
		return err
	}
	fmt.Fprintln(s.out, "==== CURRENT CLUSTER LAYOUT ====")
	printRoles(s.out, layout)
	fmt.Fprintf(s.out, "\nCurrent cluster layout version: %d\n", layout.Version)
	if !hasStagedChanges(layout) {
		return nil
	}

	printStaged(s.out, layout)
	return show(s, adminclient.PreviewClusterLayoutChanges, func(w io.Writer, preview adminv2.LayoutPreview) {
		if preview.NewLayout == nil {
			fmt.Fprintf(w, "\nThe staged changes cannot be applied: %s\n", preview.Error)
			return
		}
		fmt.Fprintln(w, "\n==== NEW CLUSTER LAYOUT AFTER APPLYING CHANGES ====")
		printRoles(w, *preview.NewLayout)
		fmt.Fprintf(w, "\nTo enact the staged role changes, type:\n\n    garage layout apply --version %d\n\nTo drop them, type: garage layout revert\n", layout.Version+1)
	})
}

func roleCells(tags []string, zone string, capacity *int64) []string {
	size := "gateway"
	if capacity != nil {
		size = decimalSize(*capacity)
	}
	return []string{"[" + strings.Join(tags, ",") + "]", zone, size}
}

func printRoles(w io.Writer, layout adminv2.ClusterLayout) {
	if len(layout.Roles) == 0 {
		fmt.Fprintln(w, "No nodes currently have a role in the cluster.\nTo list the nodes, run `garage status`.")
		return
	}

	t := table{{"ID", "Tags", "Zone", "Capacity", "Usable capacity"}}
	for _, r := range layout.Roles {
		usable := ""
		if r.Capacity != nil {
			usable = fmt.Sprintf("%s (%s)", decimalSize(r.UsableCapacity), percent(r.UsableCapacity, *r.Capacity))
		}
		t.add(slices.Concat([]string{shortID(r.ID)}, roleCells(r.Tags, r.Zone, r.Capacity), []string{usable})...)
	}
	t.print(w)
	fmt.Fprintf(w, "\nZone redundancy: %s\n", formatRedundancy(layout.Parameters))
}

func formatRedundancy(p *adminv2.LayoutParameters) string {
	if p == nil || p.ZoneRedundancy == nil || *p.ZoneRedundancy == 0 {
		return "maximum"
	}
	return strconv.Itoa(int(*p.ZoneRedundancy))
}

func hasStagedChanges(layout adminv2.ClusterLayout) bool {
	return len(layout.StagedRoleChanges) > 0 || layout.StagedParameters != nil
}

func printStaged(w io.Writer, layout adminv2.ClusterLayout) {
	fmt.Fprintln(w, "\n==== STAGED ROLE CHANGES ====")
	t := table{{"ID", "Tags", "Zone", "Capacity"}}
	for _, r := range layout.StagedRoleChanges {
		if r.Remove {
			t.add(shortID(r.ID), "REMOVED")
			continue
		}
		capacity := *cmp.Or(r.Capacity, new(*int64))
		t.add(append([]string{shortID(r.ID)}, roleCells(r.Tags, orUnknown(r.Zone), capacity)...)...)
	}
	if len(t) > 1 {
		t.print(w)
		fmt.Fprintln(w)
	}
	if layout.StagedParameters != nil {
		fmt.Fprintf(w, "Zone redundancy: %s\n", formatRedundancy(layout.StagedParameters))
	}
}

func printHistory(w io.Writer, history adminv2.LayoutHistory) {
	fmt.Fprintln(w, "==== LAYOUT HISTORY ====")
	t := table{{"Version", "Status", "Storage nodes", "Gateway nodes"}}
	for _, v := range history.Versions {
		t.add(fmt.Sprint("#", v.Version), v.Status, strconv.Itoa(v.StorageNodes), strconv.Itoa(v.GatewayNodes))
	}
	t.print(w)
}
