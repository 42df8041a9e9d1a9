package clustercmd

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// succeeded returns the sorted ids of the nodes on which an operation succeeded.
func succeeded[T any](m adminv2.PerNode[T]) []string { return slices.Sorted(maps.Keys(m.Success)) }

// callNodes sends a request to the nodes that --node selects, prints the response, and returns an
// error if any node failed.
func callNodes[T any](c *command.CLI, cmd *cobra.Command, op adminclient.Op[adminv2.PerNode[T]], print func(*terminal.Page, adminv2.PerNode[T])) error {
	node, err := selectedNode(c, cmd)
	if err != nil {
		return err
	}

	a, m, err := command.FetchAnswer(c, cmd, op.With("node", node))
	if err != nil {
		return err
	}
	if c.JSON() || len(m.Success) > 0 || len(m.Error) == 0 {
		if err := command.Show(c, cmd, a, print); err != nil {
			return err
		}
	}
	return failures(m)
}

// failures returns an error that lists the failed nodes, or nil if there are none.
func failures[T any](m adminv2.PerNode[T]) error {
	if len(m.Error) == 0 {
		return nil
	}

	// Group the nodes by error message.
	said := map[string][]string{}
	for _, n := range slices.Sorted(maps.Keys(m.Error)) {
		said[m.Error[n]] = append(said[m.Error[n]], command.ShortID(n))
	}

	var why []string
	for message, nodes := range said {
		why = append(why, strings.Join(nodes, ", ")+": "+message)
	}

	slices.Sort(why)
	list := strings.Join(why, "; ")
	switch {
	case len(m.Success) > 0:
		return command.PartialError(fmt.Errorf("%d of %d nodes failed: %s", len(m.Error), len(m.Error)+len(m.Success), list))
	case len(m.Error) > 1:
		return fmt.Errorf("all %d nodes failed: %s", len(m.Error), list)
	}
	return fmt.Errorf("node %s", list)
}

// onNodes adds the flags --node and --all to a command that uses callNodes.
func onNodes(c *command.CLI, cmd *cobra.Command) *cobra.Command {
	cmd.Flags().BoolP("all", "a", false, "all nodes (the default)")
	onNode(c, cmd).MarkFlagsMutuallyExclusive("node", "all")
	return cmd
}

// onNode is like onNodes, but adds only the flag --node.
func onNode(c *command.CLI, cmd *cobra.Command) *cobra.Command {
	cmd.Flags().String("node", "", "only this node: its id or a prefix of it")
	c.CompleteFlag(cmd, "node", nodeNames)
	return cmd
}

// selectedNode returns the id of the node that --node names. For a command with the flag --all, the
// default is "*", which selects all nodes.
func selectedNode(c *command.CLI, cmd *cobra.Command) (string, error) {
	prefix := cmd.Flag("node").Value.String()
	if prefix == "" && cmd.Flag("all") != nil {
		return "*", nil
	}
	return c.FindNode(cmd, prefix)
}

func nodeNames(c *command.CLI, cmd *cobra.Command) (out []cobra.Completion, err error) {
	s, err := command.Fetch(c, cmd, adminclient.GetClusterStatus)
	for _, n := range s.Nodes {
		out = append(out, cobra.CompletionWithDesc(command.ShortID(n.ID), n.Service+" on "+text(n.Hostname)))
	}
	return out, err
}

// runsOnNodes completes a command that sends a fixed request to the nodes that its flags select.
func runsOnNodes[T any](c *command.CLI, cmd *cobra.Command, op adminclient.Op[adminv2.PerNode[T]], print func(*terminal.Page, adminv2.PerNode[T])) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return callNodes(c, cmd, op, print) }
	return onNodes(c, cmd)
}
