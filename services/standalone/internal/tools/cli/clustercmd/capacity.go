package clustercmd

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/tools/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/tools/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/tools/terminal"
)

// maxCapacityRatio is the largest ratio of assigned capacity to disk size that needs no
// confirmation. The ratio allows for a planned larger disk, but catches a mistyped extra digit.
const maxCapacityRatio = 3

// confirmCapacity asks for confirmation if a capacity far exceeds the node's disk. Without a
// terminal, confirmCapacity only warns, because scripts may assign capacity before the disks are
// installed.
func confirmCapacity(c *command.CLI, cmd *cobra.Command, id string, capacity int64) error {
	s, err := command.Fetch(c, cmd, adminclient.GetClusterStatus)
	if err != nil {
		return err
	}
	for _, n := range s.Nodes {
		disk := cmp.Or(n.DataPartition, n.MetadataPartition)
		if command.FullID(n.ID) != command.FullID(id) || disk == nil || disk.Total <= 0 || capacity/maxCapacityRatio <= disk.Total {
			continue
		}
		doubt := fmt.Sprintf("%s is far larger than the disk of node %s (%s)", terminal.Bytes(capacity), command.ShortID(id), terminal.Bytes(disk.Total))
		if terminal.Is(cmd.InOrStdin()) {
			return c.Confirm(cmd, doubt+". Continue?")
		}
		_, err := fmt.Fprintln(cmd.ErrOrStderr(), "Warning: "+doubt+". The layout assigns data in proportion to capacity.")
		return err
	}
	return nil
}
