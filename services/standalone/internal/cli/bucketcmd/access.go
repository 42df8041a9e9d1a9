package bucketcmd

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/setting"
)

// principalsOf returns who can access a bucket. A server before 1.1 reports only the configured
// permissions.
func principalsOf(b adminv2.BucketInfo) (all []adminv2.PrincipalAccess) {
	if b.Access != nil {
		return b.Access
	}
	for _, k := range slices.Concat(b.Keys, b.PolicyKeys) {
		all = append(all, adminv2.PrincipalAccess{ID: k.AccessKeyID, Name: cmp.Or(k.Name, k.AccessKeyID), Grants: []adminv2.AccessGrant{
			{Summary: command.AccessText(k.Permissions, k.Prefixes, k.Within), Rule: adminv2.AccessRule{Name: "(not analyzed)"}},
		}})
	}
	return all
}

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
