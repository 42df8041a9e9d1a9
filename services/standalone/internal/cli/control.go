package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
)

// ControlAt says where control state lives: in the directory of a stopped
// server, or on running NATS servers.
type ControlAt struct {
	Dir, NATS string
	// KeepMembers makes a restore on a joined machine lock nobody out.
	KeepMembers bool
	// Disks are the remaining disks of a server that has lost Dir.
	Disks []string
}

func controlCommand(c *command.CLI, s Servers) *cobra.Command {
	var at ControlAt
	cmd := &cobra.Command{
		Use: "control", GroupID: "advanced", Short: "Back up and rebuild the control state (layout, keys, buckets)",
		Long: `The control state is stored in NATS. Every process with a data directory also keeps
a copy in DIR/control.export, which is equivalent to an export. If separate NATS
servers have lost their data, stop the cluster's other processes, start NATS empty, and
restore the newest copy. If NATS has a user for this purpose (control), set
HANGAR_NATS_USER and HANGAR_NATS_PASSWORD_FILE.`,
		Example: "  hangar control export --nats nats://10.0.0.1:4222 backup.control",
	}
	cmd.PersistentFlags().StringVar(&at.NATS, "nats", "", "NATS servers (default from HANGAR_NATS_URL); or --data for the directory of a stopped server")
	export := &cobra.Command{
		Use: "export FILE", ValidArgsFunction: cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault),
		Short: "Write the control state to a file (it holds secrets)", Args: cobra.ExactArgs(1),
		Example: "  hangar control export --nats nats://10.0.0.1:4222 backup.control\n  hangar --data /var/lib/hangar control export backup.control",
		RunE: func(cmd *cobra.Command, args []string) error {
			at.Dir = c.Dir()
			export := func() error { return s.ControlExport(cmd.Context(), at, args[0]) }
			if err := datadir.KeepOwner(at.Dir, export); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "The control state is in %s. The file holds the secrets of all keys.\n", args[0])
			return nil
		},
	}
	var force bool
	restore := &cobra.Command{
		Use: "restore [FILE...]", ValidArgsFunction: cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault),
		Short: "Rebuild the control state from a copy", Args: cobra.ArbitraryArgs,
		Long: `After a failure, start with hangar recover. To restore a backup, use hangar restore.

Rebuild the control state from the file with the highest revision. Files that do not
exist are skipped. With --data and no file, the copies in that directory are used;
its NATS directory may be missing.

On a joined machine, stop only that machine and keep the others running. Machines that
answer stay members. Hosts of the control state that do not answer are locked out,
unless they have data that the answering machines lack. Without a file, the command
uses the newest copy of the answering machines, and refuses if a majority of the
hosts is left.`,
		Example: "  hangar --data /var/lib/hangar control restore\n  hangar control restore --nats nats://10.0.0.1:4222 backup.control\n  hangar --data /var/lib/hangar control restore backup.control --force",
		RunE: func(cmd *cobra.Command, args []string) error {
			if force {
				if err := c.Confirm(cmd, "Replace the control state that is there?"); err != nil {
					return err
				}
			}
			at.Dir = c.Dir()
			var source string
			err := datadir.KeepOwner(at.Dir, func() (err error) {
				source, err = s.ControlRestore(cmd.Context(), at, args, force, cmd.ErrOrStderr())
				return err
			})
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "The control state is restored from %s.\n", source)
			return nil
		},
	}
	restore.Flags().BoolVar(&force, "force", false, "replace a control state that is not empty")
	cmd.AddCommand(export, c.Dangerous(restore))
	return cmd
}
