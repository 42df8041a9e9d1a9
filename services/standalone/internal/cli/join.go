package cli

import (
	"cmp"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func inviteCommand(c *client) *cobra.Command {
	var addrs []string
	cmd := &cobra.Command{
		Use: "invite", GroupID: "cluster", Short: "Print a line with which another machine joins", Args: cobra.NoArgs,
		Long: "Print a line for hangar join on another machine. It lets one machine in, once,\nwithin an hour. That machine may then do everything: give the line to nobody else.\n\n" +
			"The other machine has to reach this one, on port 3901 unless HANGAR_CLUSTER_ADDR\nsays otherwise. If a router stands between them, have it pass that port on, and\nname it with --address.",
		Example: "  hangar invite\n  hangar invite --address home.example.org:3901",
		RunE: func(cmd *cobra.Command, _ []string) error {
			a, err := c.post(cmd, "InviteMachine", nil, adminv2.Invite{Addresses: addrs})
			if err != nil {
				return err
			}
			return show(c, cmd, a, func(p *terminal.Page, made struct{ Line string }) {
				p.Line("hangar join " + made.Line)
			})
		},
	}
	cmd.Flags().StringSliceVar(&addrs, "address", nil, "name or address of this machine, with its port, as the other one reaches it")
	return cmd
}

func joinCommand(c *client, s Servers) *cobra.Command {
	var zone string
	cmd := &cobra.Command{
		Use: "join LINE [--data DIR]", GroupID: "run", Args: cobra.ExactArgs(1),
		Short: "Join the cluster of another machine, and serve",
		Long: "Join the cluster of the machine on which hangar invite printed the line, and run\nthe whole store in this process, as hangar server does. Later starts are\nhangar server --data DIR. If nothing is said, DIR is ./data. A join that was cut off\ncan be repeated.\n\n" +
			"The machine stores nothing until its part of the layout is applied: see\nhangar layout show.",
		Example: "  hangar join hangar1-AbC... --data /var/lib/hangar",
		RunE: func(cmd *cobra.Command, args []string) error {
			return s.Join(cmd.Context(), cmp.Or(c.given.Dir, adminclient.DefaultDir), args[0], zone)
		},
	}
	cmd.Flags().StringVar(&zone, "zone", "", "name of the place where this machine stands (default: the name of the machine)")
	return cmd
}
