package clustercmd

import (
	"errors"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

func layoutRescue(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "rescue", Short: "Read the remaining data after most replicas are permanently lost", Args: cobra.NoArgs,
		Long: `Make the remaining data readable after most replicas of some partitions are
permanently lost, for example with two of three sites. Normally a read needs a
majority of the replicas. After this command one replica is enough, so the remaining
data can be read and backed up. A running layout change is aborted.

After a failure, start with hangar recover. Its flag --read-only takes this step.

Writes that only the lost nodes had are missing, and objects that were deleted just
before the loss may reappear. If the lost nodes return, undo this with hangar layout
config --consistency consistent.`,
		Example: "  hangar layout rescue\n  hangar backup /mnt/usb --new",
		RunE:    func(cmd *cobra.Command, _ []string) error { return askAndRescue(c, cmd) },
	}
	return c.Dangerous(cmd)
}

func askAndRescue(c *command.CLI, cmd *cobra.Command) error {
	h, err := command.Fetch(c, cmd, adminclient.GetClusterHealth)
	if err != nil {
		return err
	}
	if h.Readable {
		return errors.New("nothing to rescue: every partition has a read quorum. For a lost node or corrupt metadata, run: hangar recover")
	}
	if err := c.Confirm(cmd, "Treat the nodes that are down as permanently lost, and read from single replicas?"); err != nil {
		return err
	}
	return rescueLayout(c, cmd)
}

func rescueLayout(c *command.CLI, cmd *cobra.Command) error {
	l, err := command.Fetch(c, cmd, adminclient.GetClusterLayout)
	if err != nil {
		return err
	}
	if l.Change != nil {
		if _, err := c.Call(cmd, adminclient.AbortClusterLayoutChange(at(l.Change.Version)).Request); err != nil {
			return err
		}
	}

	in := adminv2.LayoutUpdate{Parameters: &adminv2.LayoutParameters{Consistency: catalog.Degraded}}
	return command.Run(c, cmd, adminclient.UpdateClusterLayout(in), func(p *terminal.Page, _ adminv2.ClusterLayout) {
		p.Line("All data with a surviving replica is readable again. Writes remain unavailable.")
		p.Line("Now copy it to a new server or cluster:")
		p.Line()
		p.Line("  hangar backup /mnt/usb --new       # here")
		p.Line("  hangar restore /mnt/usb            # there")
		p.Line("  hangar promote                     # there, once this store is stopped")
		p.Line()
		p.Line("Or, after the backup, rebuild this store in place: hangar recover")
	})
}
