// Package keycmd implements hangar key and hangar admin-token, which manage S3 access keys and
// tokens for the Admin API.
package keycmd

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/quantity"
)

// KeyCommand returns hangar key.
func KeyCommand(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "key", GroupID: "use", Short: "Create, list, change, import and delete access keys",
		Long:    `A key is identified by its id, a prefix of its id, or its name if that is unique.`,
		Example: "  hangar key create phone --expires-in 1y\n  hangar key info phone --show-secret",
	}
	cmd.AddCommand(keyCreate(c), keyImport(c), keyList(c), keyShow(c), keyEnv(c), keyRename(c), keySet(c), keyRenew(c), keyPolicy(c),
		keySwitch(c, "disable", "Refuse all requests of a key until it is enabled", true), keySwitch(c, "enable", "Enable a disabled key", false),
		keyPermission(c, "allow", "Grant a key a global permission"),
		keyPermission(c, "deny", "Revoke a global permission of a key"), keyDelete(c))
	return c.CompleteFirstArg(cmd, "KEY", command.KeyNames)
}

func keyCreate(c *command.CLI) *cobra.Command {
	var buckets bool
	var e expiry
	var f prefixGrant
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a key and print its secret", Args: cobra.ExactArgs(1),
		Example: "  hangar key create phone\n  hangar key create backup --create-bucket --expires-in 1y\n  hangar key create app --bucket photos --prefix incoming/ --write",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			in := adminv2.KeyChange{Name: &args[0]}
			if buckets {
				in.Allow = &adminv2.KeyPermChange{CreateBucket: true}
			}
			if in.Expiration, err = e.moment(time.Now()); err != nil {
				return err
			}
			if err := f.addPolicy(c, cmd, &in); err != nil {
				return err
			}
			return runNamingKey(c, cmd, adminclient.CreateKey(in).WithAccess())
		},
	}

	cmd.Flags().BoolVar(&buckets, "create-bucket", false, "let the key create buckets")
	e.flags(cmd, false)
	f.flags(c, cmd)
	return cmd
}

func keyImport(c *command.CLI) *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use: "import KEY-ID SECRET", Short: "Import a key with a given id and secret", Args: cobra.ExactArgs(2),
		Example: "  hangar key import GK0123456789abcdef01234567 \"$SECRET\" --name phone",
		RunE: func(cmd *cobra.Command, args []string) error {
			in := adminv2.KeyImport{AccessKeyID: args[0], SecretAccessKey: args[1], Name: &name}
			return runNamingKey(c, cmd, adminclient.ImportKey(in).WithAccess())
		},
	}
	cmd.Flags().StringVar(&name, "name", "imported", "name of the key")
	return cmd
}

func keyList(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List all keys", Args: cobra.NoArgs,
		Example: "  hangar key list",
		RunE: command.Runs(c, adminclient.ListKeys.WithAccess(), func(p *terminal.Page, list []adminv2.KeyItem) {
			t := terminal.NewTable("ID", "NAME", "CREATED", "STATE", "LAST USED")
			for _, k := range list {
				t.Row(k.ID, k.Name, p.Since(k.Created), keyState(p, k.Expiration, k.Expired, k.Disabled), lastUsed(p, k.LastUse, ofKey))
			}
			p.List(t, "No keys yet. Create one with: hangar key create NAME")
		}),
	}
}

func keyShow(c *command.CLI) *cobra.Command {
	var secret bool
	cmd := &cobra.Command{
		Use: "info KEY", Short: "Show a key and the buckets it may use", Args: cobra.ExactArgs(1),
		Example: "  hangar key info phone\n  hangar key info phone --show-secret",
		RunE: command.On(c.FindKey, func(cmd *cobra.Command, id string, _ []string) error {
			info := adminclient.GetKeyInfo.With("id", id).WithAccess()
			if secret {
				info = info.With("showSecretKey", "true")
			}
			return command.Run(c, cmd, info, printKey)
		}),
	}
	cmd.Flags().BoolVar(&secret, "show-secret", false, "print the secret too")
	return cmd
}

// updateKey changes a key and shows it.
func updateKey(c *command.CLI, cmd *cobra.Command, word string, in adminv2.KeyChange) error {
	id, err := c.FindKey(cmd, word)
	if err != nil {
		return err
	}
	op := adminclient.UpdateKey(in).With("id", id).WithAccess()
	if in.Name != nil {
		return runNamingKey(c, cmd, op)
	}
	return command.Run(c, cmd, op, printKey)
}

func keyRename(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "rename KEY NAME", Short: "Rename a key", Args: cobra.ExactArgs(2),
		Example: "  hangar key rename phone old-phone",
		RunE: func(cmd *cobra.Command, args []string) error {
			return updateKey(c, cmd, args[0], adminv2.KeyChange{Name: &args[1]})
		},
	}
}

func keySet(c *command.CLI) *cobra.Command {
	var e expiry
	var name string
	cmd := &cobra.Command{
		Use: "set KEY", Short: "Change the name or the expiry of a key", Args: cobra.ExactArgs(1),
		Example: "  hangar key set phone --expires-in 30d\n  hangar key set phone --name old-phone --never-expires",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			in := adminv2.KeyChange{NeverExpires: e.never}
			if name != "" {
				in.Name = &name
			}
			if in.Expiration, err = e.moment(time.Now()); err != nil {
				return err
			}
			return updateKey(c, cmd, args[0], in)
		},
	}

	cmd.Flags().StringVar(&name, "name", "", "new name")
	e.flags(cmd, true)
	cmd.MarkFlagsOneRequired("name", "expires-in", "expires-at", "never-expires")
	return cmd
}

func keyPermission(c *command.CLI, use, short string) *cobra.Command {
	var create bool
	cmd := &cobra.Command{
		Use: use + " KEY", Short: short, Args: cobra.ExactArgs(1),
		Long:    short + ". Access to a bucket is\ngranted with hangar bucket allow and revoked with hangar bucket deny.",
		Example: "  hangar key " + use + " backup --create-bucket",
		RunE: func(cmd *cobra.Command, args []string) error {
			change := &adminv2.KeyPermChange{CreateBucket: create}
			if use == "deny" {
				return updateKey(c, cmd, args[0], adminv2.KeyChange{Deny: change})
			}
			return updateKey(c, cmd, args[0], adminv2.KeyChange{Allow: change})
		},
	}

	cmd.Flags().BoolVar(&create, "create-bucket", false, "create buckets")
	cmd.MarkFlagsOneRequired("create-bucket")
	return cmd
}

func keyDelete(c *command.CLI) *cobra.Command {
	return c.Dangerous(&cobra.Command{
		Use: "delete KEY", Short: "Delete a key; clients using it are refused at once", Args: cobra.ExactArgs(1),
		Example: "  hangar key delete phone\n  hangar key delete GK0123456789abcdef01234567 --yes",
		RunE: command.On(c.FindKey, func(cmd *cobra.Command, id string, args []string) error {
			if err := warnOfDeletedPerson(cmd, id); err != nil {
				return err
			}
			if err := c.Confirm(cmd, fmt.Sprintf("Delete the key %s, so that clients using it are refused?", args[0])); err != nil {
				return err
			}
			if err := command.Report(c, cmd, adminclient.DeleteKey.With("id", id), "The key "+args[0]+" is deleted"); err != nil {
				return err
			}
			return warnOfPublicBuckets(c, cmd)
		}),
	})
}

func printKey(p *terminal.Page, k adminv2.KeyInfo) {
	t := terminal.NewTable()
	t.Row(terminal.Strong("Key"), k.Name)
	t.Row("ID", k.AccessKeyID)
	if k.SecretAccessKey != nil {
		t.Row("Secret", *k.SecretAccessKey)
	}
	if k.OldSecretExpiration != nil {
		t.Row("Old secret", expires(p, k.OldSecretExpiration, false))
	}

	t.Row("Created", p.Since(k.Created))
	t.Row("State", keyState(p, k.Expiration, k.Expired, k.Disabled))
	addUseRows(p, t, k)
	t.RowIfSet("Acts as", k.Parent)
	may := "no"
	if k.Permissions.CreateBucket {
		may = "yes"
	} else if k.CreatesByPolicy {
		may = "as far as its attached policies or its parent key allow"
	}

	t.Row("May create buckets", may)
	if len(k.Policy) > 0 {
		t.Row("Policy", "hangar key policy "+keyArgument(k))
	}
	p.Table(t)
	printBuckets(p, k)
}

// keyState says whether a key is disabled, and otherwise when it expires.
func keyState(p *terminal.Page, expiration *time.Time, expired, disabled bool) any {
	if disabled {
		return terminal.Bad("disabled")
	}
	return expires(p, expiration, expired)
}

func keyRenew(c *command.CLI) *cobra.Command {
	var keep string
	var finish bool
	cmd := &cobra.Command{
		Use: "rotate KEY", Aliases: []string{"renew"}, Short: "Rotate the secret of a key; the old secret stays valid for a time", Args: cobra.ExactArgs(1),
		Long: `Rotate the secret of a key, and print the new secret. The old secret stays valid for
a week, or for the time given by --keep, so that clients can switch without
downtime. The key keeps its id and its permissions. Temporary credentials expire
with the secret that they were issued for. If the secret has leaked, revoke it at
once with --keep 0.`,
		Example: "  hangar key rotate phone\n  hangar key rotate phone --keep 1d\n  hangar key rotate phone --finish",
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := quantity.ParseRetention(keep)
			if err != nil {
				return command.UsageError(err)
			}

			id, err := c.FindKey(cmd, args[0])
			if err != nil {
				return err
			}

			op := adminclient.RenewKey(adminv2.KeyRenewal{KeepSeconds: new(int64((d + time.Second - 1) / time.Second))})
			if finish {
				op = adminclient.EndOldSecret
			}
			return command.Run(c, cmd, op.With("id", id).WithAccess(), printKey)
		},
	}

	cmd.Flags().StringVar(&keep, "keep", "7d", "how long the old secret stays valid, such as 12h or 30d; 0 revokes it at once")
	cmd.Flags().BoolVar(&finish, "finish", false, "revoke the old secret now, without creating a new one")
	cmd.MarkFlagsMutuallyExclusive("keep", "finish")
	return cmd
}
