package keycmd

import (
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func keySwitch(c *command.CLI, use, short string, disabled bool) *cobra.Command {
	return &cobra.Command{
		Use: use + " KEY", Short: short, Args: cobra.ExactArgs(1),
		Example: "  hangar key " + use + " phone",
		RunE: command.On(c.FindKey, func(cmd *cobra.Command, id string, _ []string) error {
			k, err := command.Fetch(c, cmd, adminclient.UpdateKey(adminv2.KeyChange{Disabled: &disabled}).With("id", id).WithAccess())
			if err != nil {
				return err
			}
			if err := c.Print(cmd, k, func(p *terminal.Page) { printKey(p, k) }); err != nil || !disabled {
				return err
			}
			return warnOfPublicBuckets(c, cmd)
		}),
	}
}

// warnOfPublicBuckets names the access that remains for the holder of a revoked key.
func warnOfPublicBuckets(c *command.CLI, cmd *cobra.Command) error {
	p := command.Warnings(cmd)
	buckets, err := command.Fetch(c, cmd, adminclient.ListBuckets)
	if err != nil {
		p.Line("Could not check for public buckets: ", err.Error())
	}

	const shown = 10
	for i, b := range slices.DeleteFunc(buckets, func(b adminv2.BucketItem) bool { return b.Public == nil }) {
		if i == shown {
			p.Line("For further public buckets, see hangar bucket list.")
			break
		}
		p.Line("Still accessible without a key: ", command.BucketName(b.ID, b.GlobalAliases), " (", b.Public.Label, ")")
	}
	return p.Flush()
}

func lastUsed(p *terminal.Page, use *adminv2.KeyUse, at func(*adminv2.KeyUse) *time.Time) string {
	switch {
	case use == nil, at(use) == nil && len(use.Warnings) > 0:
		return "unknown"
	case at(use) == nil:
		return "no use recorded"
	case len(use.Warnings) > 0:
		return p.Since(*at(use)) + " or later"
	}
	return p.Since(*at(use))
}

func ofKey(use *adminv2.KeyUse) *time.Time       { return use.Time }
func ofOldSecret(use *adminv2.KeyUse) *time.Time { return use.OldSecret }

// addUseRows adds the last use of a key, and the other keys and names that depend on it.
func addUseRows(p *terminal.Page, t *terminal.Table, k adminv2.KeyInfo) {
	if use := k.LastUse; use != nil {
		t.Row("Last used", lastUsed(p, use, ofKey))
		if k.OldSecretExpiration != nil || use.OldSecret != nil {
			t.Row("Old secret last used", lastUsed(p, use, ofOldSecret))
		}
		for _, warning := range use.Warnings {
			t.Row("", terminal.Warn(warning))
		}
	}

	if len(k.ServiceAccounts) > 0 {
		t.Row("Service accounts", strings.Join(k.ServiceAccounts, ", ")+" (with their own secrets)")
	}
	for _, b := range k.Buckets {
		for _, alias := range b.LocalAliases {
			t.Row("Local alias", alias+" (for "+command.ShortID(b.ID)+")")
		}
	}
}

// printBuckets lists the buckets that a key can access.
func printBuckets(p *terminal.Page, k adminv2.KeyInfo) {
	t := terminal.NewTable("BUCKET", "NAME", "ACCESS", "GRANTED BY")
	for _, b := range k.Access {
		for _, principal := range b.Principals {
			command.AddGrants(t, principal, command.ShortID(b.BucketID), b.Name)
		}
	}

	if len(k.Access) > 0 {
		p.Line()
		p.Table(t)
	}
}
