package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/membership"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func inviteCommand(c *command.CLI) *cobra.Command {
	var addrs []string
	var storageOnly bool
	cmd := &cobra.Command{
		Use: "invite", GroupID: "cluster", Short: "Print an invitation for another machine to join", Args: cobra.NoArgs,
		Long: `Print a hangar join command with an invitation for another machine. The invitation
admits one machine and expires after an hour. That machine gets all data and all
keys, so keep the invitation secret.

With --storage-only the machine stores its share of the data and serves no clients.
In an encrypted cluster it cannot read objects or secret keys, as long as you do not
give it the root key (docs/reference/security.md).

The other machine must be able to reach this one on port 3901, or on the port in
HANGAR_CLUSTER_ADDR. If this machine is behind NAT, forward that port and pass the
public address with --address, which is remembered. In a cluster of separate
processes, the port belongs to hangar nats.`,
		Example: "  hangar invite\n  hangar invite --address home.example.org:3901\n  hangar invite --storage-only",
		RunE: func(cmd *cobra.Command, _ []string) error {
			a, err := c.Call(cmd, adminclient.InviteMachine(adminv2.Invite{Addresses: addrs}).Request)
			if err == nil && storageOnly {
				a.JSON, err = forStorageOnly(c, cmd, a)
			}
			if err != nil {
				return err
			}
			return command.Show(c, cmd, a, func(p *terminal.Page, made adminv2.Invitation) {
				p.Line("hangar join " + made.Line)
			})
		},
	}

	cmd.Flags().StringSliceVar(&addrs, "address", nil, "host:port at which the other machine reaches this one")
	cmd.Flags().BoolVar(&storageOnly, "storage-only", false, "the machine stores data and serves no clients; it needs no root key")
	return cmd
}

// forStorageOnly restricts an invitation to the storage services. A warning is printed if the
// invited machine could still read the data because encryption is incomplete.
func forStorageOnly(c *command.CLI, cmd *cobra.Command, a adminclient.Answer) ([]byte, error) {
	var made adminv2.Invitation
	if err := a.Decode(&made); err != nil {
		return nil, err
	}

	line, err := membership.StorageOnly(made.Line)
	if err != nil {
		return nil, err
	}

	status, err := command.Fetch(c, cmd, adminclient.GetSealStatus)
	if err != nil {
		return nil, err
	}
	if !status.Authenticated || !status.SecretsSealed || !status.OldData.Finished {
		fmt.Fprintln(cmd.ErrOrStderr(), "Warning: that machine could read your data, because encryption is not set up or not complete: see hangar seal status.")
	}
	return json.Marshal(adminv2.Invitation{Line: line})
}

// JoinOptions are the argument and the flags of hangar join.
type JoinOptions struct {
	// Line is the invitation. Zone may be empty.
	Line, Zone string
	// Services lists the services that the machine runs; an empty list means all services.
	Services []string
	Witness  bool
	// Only makes Join return once the machine is admitted, instead of starting the server.
	Only bool
}

func joinCommand(c *command.CLI, s Servers) *cobra.Command {
	var o JoinOptions
	cmd := &cobra.Command{
		Use: "join LINE [--data DIR]", GroupID: "run", Args: cobra.ExactArgs(1),
		Short: "Join the cluster of another machine, and serve",
		Long: `Join a cluster with LINE, the invitation that hangar invite printed, and run the
whole store in this process, as hangar server does. For later starts, use hangar
server --data DIR. DIR defaults to ./data. An interrupted join can be repeated.

The machine stores nothing until its role in the layout is applied: see hangar
layout preview.

A machine that joins a cluster of separate processes runs no admin service. Run
admin commands for it where you ran hangar invite.

A witness is a small third machine beside two large ones, so that either of the two
may be offline. It stores all metadata, and object content only while one of the two
lacks it.`,
		Example: "  hangar join hangar1-AbC... --data /var/lib/hangar\n  sudo hangar join hangar1-AbC... --package\n  hangar join hangar1-AbC... --witness\n  hangar join hangar1-AbC... --services gateway",
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Line = args[0]
			if o.Only {
				return joinAsPackage(cmd, s, c.Dir(), o)
			}
			return s.Join(cmd.Context(), cmp.Or(c.Dir(), adminclient.DefaultDir), o)
		},
	}

	cmd.Flags().StringVar(&o.Zone, "zone", "", "zone (site) of this machine (default: the machine's name)")
	cmd.Flags().BoolVar(&o.Witness, "witness", false, "join as a witness: a small third machine beside two full replicas")
	cmd.Flags().StringSliceVar(&o.Services, "services", nil, "run only some of meta, blocks and gateway; this is remembered for later starts")
	cmd.Flags().BoolVar(&o.Only, "package", false, "join with the data directory of the installed package, and start its system service")
	c.CompleteFlag(cmd, "services", command.Words("meta", "blocks", "gateway"))
	return cmd
}

// packageDir is the data directory of the system service that the OS packages install.
const packageDir = "/var/lib/hangar"

// joinAsPackage joins the cluster, then enables and starts the installed system service. The
// service's user becomes the owner of the data directory.
func joinAsPackage(cmd *cobra.Command, s Servers, dir string, o JoinOptions) error {
	start := [][]string{{"systemctl", "enable", "--now", "hangar"}}
	installed := exec.CommandContext(cmd.Context(), "systemctl", "cat", "hangar").Run() == nil
	if _, err := os.Stat("/etc/init.d/hangar"); !installed && err == nil {
		installed, start = true, [][]string{{"chown", "-R", "hangar:hangar", packageDir}, {"rc-update", "add", "hangar"}, {"rc-service", "hangar", "start"}}
	}

	switch {
	case dir != "" && dir != packageDir:
		return command.UsageError(fmt.Errorf("the packaged service stores its data in %s: omit --data", packageDir))
	case !installed:
		return errors.New("the Hangar service is not installed: install the package first, or join without --package")
	case os.Geteuid() != 0:
		return errors.New("only root can start the service: run the command with sudo")
	}

	if err := s.Join(cmd.Context(), packageDir, o); err != nil {
		return err
	}
	for _, words := range start {
		if out, err := exec.CommandContext(cmd.Context(), words[0], words[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("this machine has joined, but %s did not start its service: %w: %s", words[0], err, out)
		}
	}

	apply := "sudo hangar --data " + packageDir + " layout apply"
	if a, err := datadir.ReadAccess(packageDir); err == nil && a.Guest {
		apply = "hangar layout apply    # where you ran hangar invite"
	}
	fmt.Fprintf(cmd.OutOrStdout(), "This machine has joined the cluster, and its service is starting. It stores nothing until its role is applied:\n  %s\n", apply)
	return nil
}
