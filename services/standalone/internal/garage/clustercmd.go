package garage

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func (c *CommandLine) statusCommand() *cobra.Command {
	return c.remote("status", "Show the node and its role", cobra.NoArgs, func(s session, _ []string) error {
		layout, err := fetch(s, adminclient.GetClusterLayout)
		if err != nil {
			return err
		}
		return show(s, adminclient.GetClusterStatus, func(w io.Writer, status adminv2.ClusterStatus) { printStatus(w, status, layout) })
	})
}

func printStatus(w io.Writer, status adminv2.ClusterStatus, layout adminv2.ClusterLayout) {
	head := []string{"ID", "Hostname", "Address", "Tags", "Zone", "Capacity", "DataAvail", "Version"}
	healthy, failed := table{head}, table{head}
	for _, n := range status.Nodes {
		role := []string{"", "", "NO ROLE ASSIGNED", ""}
		if n.Role != nil {
			role = append(roleCells(n.Role.Tags, n.Role.Zone, n.Role.Capacity), "?")
		} else if slices.ContainsFunc(layout.StagedRoleChanges, func(r adminv2.StagedRole) bool { return r.ID == n.ID && !r.Remove }) {
			role[2] = "pending..."
		}
		if disk := n.DataPartition; n.Role != nil && disk != nil {
			role[3] = fmt.Sprintf("%s (%s)", decimalSize(disk.Available), percent(disk.Available, disk.Total))
		}

		row := slices.Concat([]string{shortID(n.ID), orUnknown(n.Hostname), orUnknown(n.Addr)}, role, []string{orUnknown(n.GarageVersion)})
		if n.IsUp {
			healthy.add(row...)
		} else {
			failed.add(row...)
		}
	}

	fmt.Fprintln(w, "==== HEALTHY NODES ====")
	healthy.print(w)
	if len(failed) > 1 {
		fmt.Fprintln(w, "\n==== FAILED NODES ====")
		failed.print(w)
	}
	if hasStagedChanges(layout) {
		printStaged(w, layout)
		fmt.Fprint(w, "\nTo review and apply them, run `garage layout show`.\n\n")
	}
}

func orUnknown(text *string) string {
	if text == nil {
		return "?"
	}
	return *text
}

func (c *CommandLine) healthCommand() *cobra.Command {
	var quiet bool
	cmd := c.remote("health", "Fail if the store is unavailable", cobra.NoArgs, func(s session, _ []string) error {
		health, err := fetch(s, adminclient.GetClusterHealth)
		if err != nil {
			return err
		}
		if health.Status == "unavailable" {
			return errors.New("the cluster is unavailable: see hangar status")
		}
		if !quiet {
			fmt.Fprintln(s.out, "Cluster health:", strings.ToUpper(health.Status))
		}
		return nil
	})
	cmd.Flags().BoolVarP(&quiet, "quiet", "q", false, "print only errors")
	return cmd
}

func (c *CommandLine) statsCommand() *cobra.Command {
	cmd := c.remote("stats", "Show statistics", cobra.NoArgs, func(s session, _ []string) error {
		return show(s, adminclient.GetClusterStatistics, func(w io.Writer, statistics adminv2.ClusterStatistics) {
			fmt.Fprint(w, "==== CLUSTER STATISTICS ====\n", statistics.Freeform)
		})
	})
	cmd.Flags().BoolP("all-nodes", "a", false, "no effect: the statistics cover all nodes")
	return cmd
}

func (c *CommandLine) nodeCommand() *cobra.Command {
	id := &cobra.Command{Use: "id", Short: "Print the node id", Args: cobra.NoArgs, RunE: func(cmd *cobra.Command, _ []string) error {
		file, err := readConfig(c.options.ConfigFile)
		if err != nil {
			return err
		}
		id, err := file.readNodeID()
		if err != nil {
			return err
		}
		if file.RPCPublicAddr != "" {
			id += "@" + file.RPCPublicAddr
		}
		_, err = fmt.Fprintln(cmd.OutOrStdout(), id)
		return err
	}}
	id.Flags().BoolP("quiet", "q", false, "no effect: only the id is printed")
	return group("node", "Show the node", id, refused("connect", severalNodes))
}

func (c *CommandLine) metaCommand() *cobra.Command {
	snapshot := c.remote("snapshot", "Take a snapshot of the metadata", cobra.NoArgs, func(s session, _ []string) error {
		results, err := fetch(s, adminclient.CreateMetadataSnapshot.With("node", "*"))
		if err != nil {
			return err
		}

		t := table{{"Node", "Result"}}
		for _, id := range slices.Sorted(maps.Keys(results.Success)) {
			t.add(shortID(id), "Snapshot created")
		}
		t.print(s.out)
		for id, reason := range results.Error {
			err = errors.Join(err, fmt.Errorf("node %s: %s", shortID(id), reason))
		}
		return err
	})
	snapshot.Flags().Bool("all", false, "no effect: all nodes take a snapshot")
	return group("meta", "Manage the metadata", snapshot)
}
