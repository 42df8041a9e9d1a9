package clustercmd

import (
	"cmp"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func alertCommand(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "alert", Aliases: []string{"alerts"}, GroupID: "care", Short: "Test the delivery of alerts",
		Long: `The server sends a message to HANGAR_ALERT_URL when a problem begins and when it ends.
hangar status lists the current problems.`,
		Example: "  hangar alert test",
	}

	cmd.AddCommand(&cobra.Command{
		Use: "test", Short: "Make the server send a test message and a heartbeat", Args: cobra.NoArgs,
		Example: "  hangar alert test",
		RunE: func(cmd *cobra.Command, _ []string) error {
			results, err := command.Fetch(c, cmd, adminclient.SendTestAlert)
			if err != nil {
				return err
			}

			err = c.Print(cmd, results, func(p *terminal.Page) {
				for _, r := range results {
					outcome := "accepted, without a confirmation: check that it has arrived"
					if r.Confirmed {
						outcome = "delivered"
					}
					p.Line(r.Destination, ": ", cmp.Or(r.Error, outcome))
				}
			})

			if slices.ContainsFunc(results, func(r adminv2.AlertDelivery) bool { return r.Error != "" }) {
				return errors.New("the test message did not reach every destination: check the server's HANGAR_ALERT_URL and HANGAR_HEARTBEAT_URL")
			}
			return err
		},
	})
	return cmd
}
