package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func consoleCommand(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "console", GroupID: "cluster", Short: "Print a one-time sign-in link for the web console", Args: cobra.NoArgs,
		Long: `Print a sign-in link for the web console. It grants all permissions, works once and
expires after an hour: share it only with administrators.`,
		Example: "  hangar console",
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			answer, err := api.Call(cmd.Context(), adminclient.CreateConsoleLink.Request)
			if err != nil {
				return err
			}

			endpoint, err := c.UserEndpoint(api)
			if err != nil {
				return err
			}
			return command.Show(c, cmd, answer, func(p *terminal.Page, link adminv2.ConsoleLink) {
				p.Line(strings.TrimSuffix(endpoint, "/") + link.Path)
			})
		},
	}
}
