package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/cli/clustercmd"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
)

func metaCommand(c *command.CLI, s Servers) *cobra.Command {
	cmd := &cobra.Command{
		Use: "meta", GroupID: "advanced", Short: "Create and restore metadata snapshots",
		Example: "  hangar meta snapshot --all",
	}
	cmd.AddCommand(clustercmd.MetaSnapshotCommand(c), restoreCommand(s))
	return cmd
}

func restoreCommand(s Servers) *cobra.Command {
	var from, to, empty string
	var lastCopy bool
	cmd := &cobra.Command{
		Use: "restore --from SNAPSHOT --to DIR", Args: cobra.NoArgs,
		Short: "Restore the directory of a metadata node from a snapshot",
		Long: `After a failure, start with hangar recover. To restore a backup, use hangar restore.

Restore the directory of a metadata node from a snapshot. DIR must be new or empty:
it is the node's data directory, or DIR/meta of a hangar server. Writes since the
snapshot are lost.

Do not restore if other nodes have replicas of the same rows: start a node with an
empty directory, and give it the lost node's role in the layout (see
docs/reference/recovery.md). --last-copy confirms that the other replicas are lost
too.

--empty creates the directory of a node that lost its rows and has no snapshot, so
that hangar restore can fill it from a backup.`,
		Example: "  hangar meta restore --from /backup/20260102T150405.000Z --to /var/lib/hangar/meta",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if empty != "" && to != "" {
				if err := datadir.KeepOwner(to, func() error { return s.MetaRestoreEmpty(empty, to) }); err != nil {
					return err
				}
				fmt.Fprintf(cmd.OutOrStdout(), "%s is metadata node %s, with no objects: start it, then run hangar restore immediately.\n", to, empty)
				return nil
			}
			if from == "" || to == "" {
				return command.UsageError(errors.New("specify the snapshot and the destination: hangar meta restore --from SNAPSHOT --to DIR"))
			}
			var node string
			err := datadir.KeepOwner(to, func() (err error) {
				node, err = s.MetaRestore(from, to, lastCopy)
				return err
			})
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s is metadata node %s as it was at the snapshot.\n", to, node)
			return nil
		},
	}
	cmd.Flags().StringVar(&empty, "empty", "", "full id of a node that lost the last replica of its rows; use instead of --from")
	cmd.Flags().StringVar(&from, "from", "", "directory of one snapshot")
	cmd.Flags().StringVar(&to, "to", "", "new directory of the metadata node")
	cmd.MarkFlagsMutuallyExclusive("from", "empty")
	cmd.Flags().BoolVar(&lastCopy, "last-copy", false, "confirm that no other node has newer rows, because the other replicas are lost too")
	return cmd
}
