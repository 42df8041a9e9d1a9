package keycmd

import (
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/tools/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/tools/cli/command"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/quantity"
)

func keyRenew(c *command.CLI) *cobra.Command {
	var keep string
	var finish bool
	cmd := &cobra.Command{
		Use: "renew KEY", Aliases: []string{"rotate"}, Short: "Rotate the secret of a key; the old secret stays valid for a time", Args: cobra.ExactArgs(1),
		Long: `Rotate the secret of a key, and print the new secret. The old secret stays valid for
a week, or for the time given by --keep, so that clients can switch without
downtime. The key keeps its id and its permissions. Temporary credentials expire
with the secret that they were issued for. If the secret has leaked, revoke it at
once with --keep 0.`,
		ValidArgsFunction: c.CompleteArgs(false, command.KeyNames),
		Example:           "  hangar key renew phone\n  hangar key renew phone --keep 1d\n  hangar key renew phone --finish",
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := quantity.Span(keep)
			if err != nil {
				return command.UsageError(err)
			}
			id, err := c.FindKey(cmd, args[0])
			if err != nil {
				return err
			}
			op := adminclient.RenewKey(adminv2.KeyRenewal{KeepSeconds: new(int64((d + time.Second - 1) / time.Second))})
			if finish {
				op = adminclient.EndOldSecret
			}
			return command.Run(c, cmd, op.With("id", id).WithAccess(), printKey)
		},
	}
	cmd.Flags().StringVar(&keep, "keep", "7d", "how long the old secret stays valid, such as 12h or 30d; 0 revokes it at once")
	cmd.Flags().BoolVar(&finish, "finish", false, "revoke the old secret now, without creating a new one")
	cmd.MarkFlagsMutuallyExclusive("keep", "finish")
	return cmd
}
