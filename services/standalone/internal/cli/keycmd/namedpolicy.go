package keycmd

import (
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// PolicyCommand returns the command `hangar policy`.
func PolicyCommand(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "policy", GroupID: "use", Short: "Manage the named policies that users get by single sign-on",
		Long: `Manage named policies. A user gets the policies that the claim in
HANGAR_OIDC_POLICY_CLAIM names. The claim gives a built-in policy only if
HANGAR_OIDC_BUILTIN_POLICIES lists it. mc admin policy manages the same policies.`,
		Example: "  hangar policy set home home.json\n  hangar policy list",
	}

	cmd.AddCommand(&cobra.Command{
		Use: "list", Short: "List the policies; with --json, also their documents", Args: cobra.NoArgs,
		Example: "  hangar policy list\n  hangar policy list --json",
		RunE: command.Runs(c, adminclient.ListPolicies, func(p *terminal.Page, all []adminv2.NamedPolicy) {
			for _, named := range all {
				p.Line(named.Name)
			}
		}),
	})

	cmd.AddCommand(&cobra.Command{
		Use: "set NAME FILE", Short: "Create or replace a policy; it applies to its users at once", Args: cobra.ExactArgs(2),
		Example: "  hangar policy set home home.json",
		RunE: func(cmd *cobra.Command, args []string) error {
			document, err := readJSON(cmd, args[1])
			if err != nil {
				return err
			}
			set := adminclient.SetPolicy(adminv2.NamedPolicy{Name: args[0], Document: document})
			return command.Run(c, cmd, set, func(p *terminal.Page, saved adminv2.SavedPolicy) {
				p.Line("The policy ", args[0], " is saved")
				if len(saved.Dropped) > 0 {
					p.Line(terminal.Warn("Dropped, because only AWS has them: " + strings.Join(saved.Dropped, ", ")))
				}
			})
		},
	})

	cmd.AddCommand(&cobra.Command{
		Use: "delete NAME", Short: "Delete a policy that no user has", Args: cobra.ExactArgs(1),
		Example: "  hangar policy delete home",
		RunE: func(cmd *cobra.Command, args []string) error {
			return command.Report(c, cmd, adminclient.DeletePolicy.With("name", args[0]), "The policy "+args[0]+" is deleted")
		},
	})
	return cmd
}
