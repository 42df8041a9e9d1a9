// Package clustercmd implements the commands that inspect and operate a running cluster: its
// nodes, machines, layout, zones, workers and repairs.
package clustercmd

import (
	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
)

// Commands returns the top-level commands of this package.
func Commands(c *command.CLI) []*cobra.Command {
	return []*cobra.Command{
		statusCommand(c), healthCommand(c), statsCommand(c), nodeCommand(c), machineCommand(c), diskCommand(c), layoutCommand(c), zoneCommand(c),
		workerCommand(c), blockCommand(c), repairCommand(c), alertCommand(c),
	}
}

// MetaSnapshotCommand returns hangar meta snapshot.
func MetaSnapshotCommand(c *command.CLI) *cobra.Command {
	return runsOnNodes(c, &cobra.Command{
		Use: "snapshot", Short: "Create a metadata snapshot on each node", Args: cobra.NoArgs,
		Example: "  hangar meta snapshot --all\n  hangar meta snapshot --node 8f3a",
	}, adminclient.CreateMetadataSnapshot, done[*struct{}]("snapshot created"))
}
