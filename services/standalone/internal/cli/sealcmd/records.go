package sealcmd

import (
	"errors"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func sealAccept(c *command.CLI) *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use: "accept [RECORD]", Short: "Sign and accept refused records of the control state", Args: cobra.MaximumNArgs(1), ValidArgsFunction: cobra.NoFileCompletions,
		Long: `Sign records that hangar seal status lists as refused, so that all machines honour
them. Without RECORD this accepts the outdated records, which is needed after you
have restored an older control state. Never accept a change that you did not make:
it may give a machine without the root key access to your data.`,
		Example: "  hangar seal accept\n  hangar seal accept alias.photos",
		RunE: func(cmd *cobra.Command, args []string) error {
			in, question := adminv2.SealKeyChange{Action: adminv2.AcceptRecords}, "Did you restore an older control state, and want its keys and permissions back?"
			switch {
			case all && len(args) > 0:
				return command.UsageError(errors.New("name a record or --all, not both"))
			case all:
				in.Key, question = "*", "Accept all refused records, including unsigned ones that anyone may have written?"
			case len(args) > 0:
				in.Key, question = args[0], "Accept "+terminal.Clean(args[0])+" although anyone may have written it?"
			}

			if err := c.Confirm(cmd, question); err != nil {
				return err
			}
			return command.Report(c, cmd, adminclient.ChangeSealKey(in), "The records are signed and accepted")
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "also accept all records without a valid signature")
	return c.Dangerous(cmd)
}

func sealReject(c *command.CLI) *cobra.Command {
	return c.Dangerous(&cobra.Command{
		Use: "reject [RECORD]", Short: "Overwrite refused records with their last valid versions", Args: cobra.MaximumNArgs(1), ValidArgsFunction: cobra.NoFileCompletions,
		Long: `Overwrite the records that hangar seal status lists as refused with the last valid
versions that this machine knows. Records that were never valid are deleted, except
that a bucket is kept, without permissions and settings.`,
		Example: "  hangar seal reject",
		PreRunE: c.Confirms("Discard the refused records?"),
		RunE: func(cmd *cobra.Command, args []string) error {
			in := adminv2.SealKeyChange{Action: adminv2.RejectRecords}
			if len(args) > 0 {
				in.Key = args[0]
			}
			return command.Report(c, cmd, adminclient.ChangeSealKey(in), "The refused records are overwritten")
		},
	})
}

// printSignatures prints whether the control state is signed, and lists the control state records
// that failed verification.
func printSignatures(p *terminal.Page, s adminv2.SealStatus) {
	if !s.Authenticated {
		p.Line("Access    ", terminal.Warn("not signed yet"), ": any machine can grant itself access. Signing begins when an admin process can open the keyring")
		return
	}
	if len(s.Refused) == 0 {
		p.Line("Access    ", terminal.Good("signed"))
		return
	}

	p.Line("Access    ", terminal.Bad("signed, and these records are refused:"))
	for _, r := range s.Refused {
		why := "no valid signature"
		if r.Outdated {
			why = "outdated"
		}
		p.Line("            ", r.Record, " (", why, ")")
	}
	p.Line("          If you restored an older control state: hangar seal accept")
	p.Line("          Otherwise a machine without the root key changed them: remove that machine, then hangar seal reject")
}
