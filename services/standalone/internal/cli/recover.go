package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/clustercmd"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/membership"
)

// recoverCommand adds the recovery of the control state, which needs stopped processes, to hangar recover.
func recoverCommand(c *command.CLI, s Servers) *cobra.Command {
	at := ControlAt{KeepMembers: true}
	var files []string
	cmd := clustercmd.RecoverCommand(c, func(cmd *cobra.Command, paths []string, dryRun bool) (bool, error) {
		at.Dir = c.Dir()
		joined := at.Dir != "" && membership.HostedElsewhere(at.Dir) && !membership.IsGuest(at.Dir)
		if len(files) == 0 && at.NATS == "" {
			_, err := c.Call(cmd, adminclient.GetClusterHealth.Request)
			api, asked := errors.AsType[*adminclient.Error](err)
			switch {
			case err == nil, asked && api.Status != 0: // a server has answered
				return false, nil
			case at.Dir != "" && len(paths) > 0:
				at.Disks = paths
			case !joined:
				return true, fmt.Errorf("%w (if separate NATS servers have lost the control state, add --nats URL --control FILE)", err)
			}
		}

		switch {
		case len(at.Disks) > 0:
			cmd.PrintErrln("Plan:\n  Restore the stopped server's buckets, keys and layout from these disks.")
		case joined:
			cmd.PrintErrln("Plan:\n  If most hosts of buckets, keys and layout are down, make this stopped machine their host.\n  Keep every machine as a member.")
		default:
			cmd.PrintErrln("Plan:\n  If NATS has lost buckets, keys and layout, restore them from the newest copy.")
		}
		cmd.PrintErrln("Changes that only the lost disks or hosts had are undone until these return and are merged. Until then, repeat recent revocations.")
		if dryRun {
			return true, nil
		}
		if cmd.Flags().Changed("plan") {
			return true, errors.New("the plan above was not carried out, because --plan does not name it. It has no digest: to confirm it, omit --plan")
		}
		if err := c.Confirm(cmd, "Carry out this plan?"); err != nil {
			return true, err
		}

		var source string
		err := datadir.KeepOwner(at.Dir, func() (err error) {
			source, err = s.ControlRestore(cmd.Context(), at, files, joined && len(files) == 0, cmd.ErrOrStderr())
			return err
		})
		if err != nil {
			return true, err
		}
		return true, command.PartialError(fmt.Errorf("the control state is restored from %s. To continue, start Hangar and run: hangar recover", source))
	})
	cmd.Flags().StringVar(&at.NATS, "nats", "", "separate NATS servers that have lost the control state (default from HANGAR_NATS_URL)")
	cmd.Flags().StringArrayVar(&files, "control", nil, "`file` control.export of a node, to restore there; of several, the newest is used")
	cmd.MarkFlagsMutuallyExclusive("lost", "nats")
	cmd.MarkFlagsMutuallyExclusive("lost", "control")
	return cmd
}
