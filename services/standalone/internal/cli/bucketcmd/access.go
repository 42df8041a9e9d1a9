package bucketcmd

import (
	"cmp"
	"encoding/json"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/setting"
)

// changePermission grants or revokes a permission, and warns about access that outlasts a revocation.
func changePermission(c *command.CLI, cmd *cobra.Command, op bucketOp) error {
	a, err := c.Call(cmd, op.With("folderPolicy", "true").WithAccess().Request)
	if err != nil {
		return err
	}
	var b adminv2.BucketInfo
	if err := cmp.Or(a.Decode(&b), command.Show(c, cmd, a, printBucket)); err != nil || len(b.RemainingAccess) == 0 {
		return err
	}
	p := command.Warnings(cmd)
	p.Line()
	p.Line("Warning: the holder of the key still has access. To end it, change these rules:")
	p.Table(command.AccessTable(b.RemainingAccess))
	return p.Flush()
}

// confirmCompliance asks a user at a terminal before a default retention in compliance mode is set.
// The server validates the setting.
func confirmCompliance(c *command.CLI, cmd *cobra.Command, lock json.RawMessage) error {
	if !terminal.Is(cmd.InOrStdin()) || !strings.HasSuffix(lockText(lock), strings.ToLower(string(setting.Compliance))) {
		return nil
	}
	return c.Confirm(cmd, "Lock every new version ("+lockText(lock)+")? Until a lock ends, not even an administrator can delete the version, shorten the lock or free the space.")
}
