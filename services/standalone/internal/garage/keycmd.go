package garage

import (
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func (c *CommandLine) keyCommand() *cobra.Command {
	list := c.remote("list", "List the access keys", cobra.NoArgs, func(s session, _ []string) error {
		return show(s, adminclient.ListKeys, printKeys)
	})
	rename := c.remote("rename KEY NAME", "Rename a key", cobra.ExactArgs(2), func(s session, args []string) error {
		return updateKey(s, args[0], adminv2.KeyChange{Name: &args[1]})
	})
	remove := c.remote("delete KEY", "Delete a key", cobra.ExactArgs(1), func(s session, args []string) error {
		key, err := findKey(s, args[0])
		if err != nil {
			return err
		}
		return report(s, adminclient.DeleteKey.With("id", key.AccessKeyID), "Access key "+key.AccessKeyID+" has been deleted.")
	})
	return group("key", "Manage access keys", list, rename, confirmed(remove),
		c.createKeyCommand(), confirmed(c.importKeyCommand()), c.keyInfoCommand(), c.setKeyCommand(),
		c.keyPermissionCommand("allow", "Let a key create buckets", func(p *adminv2.KeyPermChange) adminv2.KeyChange { return adminv2.KeyChange{Allow: p} }),
		c.keyPermissionCommand("deny", "Forbid a key to create buckets", func(p *adminv2.KeyPermChange) adminv2.KeyChange { return adminv2.KeyChange{Deny: p} }),
		confirmed(c.remote("delete-expired", "Delete the expired keys", cobra.NoArgs, deleteExpiredKeys)),
	)
}

// findKey returns the only key with the given name or id prefix.
func findKey(s session, pattern string) (adminv2.KeyInfo, error) {
	return fetch(s, adminclient.GetKeyInfo.With("search", pattern))
}

func updateKey(s session, pattern string, change adminv2.KeyChange) error {
	key, err := findKey(s, pattern)
	if err != nil {
		return err
	}
	return show(s, adminclient.UpdateKey(change).With("id", key.AccessKeyID), printKey)
}

func (c *CommandLine) createKeyCommand() *cobra.Command {
	var expiresIn string
	cmd := c.remote("create [NAME]", "Create a key", cobra.MaximumNArgs(1), func(s session, args []string) error {
		expiration, err := parseExpiration(expiresIn)
		if err != nil {
			return err
		}
		name := "Unnamed key"
		if len(args) > 0 {
			name = args[0]
		}
		return show(s, adminclient.CreateKey(adminv2.KeyChange{Name: &name, Expiration: expiration}), printKey)
	})
	cmd.Flags().StringVar(&expiresIn, "expires-in", "", "lifetime, such as 30d")
	return cmd
}

func (c *CommandLine) importKeyCommand() *cobra.Command {
	var name string
	cmd := c.remote("import ID SECRET", "Create a key with a given id and secret", cobra.ExactArgs(2), func(s session, args []string) error {
		key, err := fetch(s, adminclient.ImportKey(adminv2.KeyImport{AccessKeyID: args[0], SecretAccessKey: args[1], Name: &name}))
		if err != nil {
			return err
		}
		key.SecretAccessKey = nil
		printKey(s.out, key)
		return nil
	})
	cmd.Flags().StringVarP(&name, "name", "n", "Imported key", "name of the key")
	return cmd
}

func (c *CommandLine) keyInfoCommand() *cobra.Command {
	var showSecret bool
	cmd := c.remote("info KEY", "Show a key", cobra.ExactArgs(1), func(s session, args []string) error {
		return show(s, adminclient.GetKeyInfo.With("search", args[0]).With("showSecretKey", fmt.Sprint(showSecret)), printKey)
	})
	cmd.Flags().BoolVar(&showSecret, "show-secret", false, "print the secret key")
	return cmd
}

func (c *CommandLine) setKeyCommand() *cobra.Command {
	var expiresIn string
	var never bool
	cmd := c.remote("set KEY", "Change the expiration of a key", cobra.ExactArgs(1), func(s session, args []string) error {
		expiration, err := parseExpiration(expiresIn)
		if err != nil {
			return err
		}
		return updateKey(s, args[0], adminv2.KeyChange{Expiration: expiration, NeverExpires: never})
	})
	cmd.Flags().StringVar(&expiresIn, "expires-in", "", "lifetime from now, such as 30d")
	cmd.Flags().BoolVar(&never, "never-expires", false, "remove the expiration")
	return cmd
}

func (c *CommandLine) keyPermissionCommand(name, short string, change func(*adminv2.KeyPermChange) adminv2.KeyChange) *cobra.Command {
	var permissions adminv2.KeyPermChange
	cmd := c.remote(name+" KEY", short, cobra.ExactArgs(1), func(s session, args []string) error {
		return updateKey(s, args[0], change(&permissions))
	})
	cmd.Flags().BoolVar(&permissions.CreateBucket, "create-bucket", false, "the permission to create buckets")
	return cmd
}

func deleteExpiredKeys(s session, _ []string) error {
	keys, err := fetch(s, adminclient.ListKeys)
	if err != nil {
		return err
	}

	// A disabled key also counts as expired, but its owner may enable it again.
	keys = slices.DeleteFunc(keys, func(k adminv2.KeyItem) bool { return !k.Expired || k.Disabled })
	for _, k := range keys {
		if _, err := fetch(s, adminclient.DeleteKey.With("id", k.ID)); err != nil {
			return err
		}
	}
	fmt.Fprintln(s.out, len(keys), "access keys have been deleted.")
	return nil
}

func printKeys(w io.Writer, keys []adminv2.KeyItem) {
	slices.SortStableFunc(keys, func(a, b adminv2.KeyItem) int { return a.Created.Compare(b.Created) })
	t := table{{"ID", "Created", "Name", "Expiration"}}
	for _, k := range keys {
		expiration := formatExpiration(k.Expiration)
		if k.Expired {
			expiration = "expired"
		}
		t.add(k.ID, formatDate(k.Created), k.Name, expiration)
	}
	t.print(w)
}

func printKey(w io.Writer, k adminv2.KeyInfo) {
	secret := "(redacted)"
	if k.SecretAccessKey != nil {
		secret = *k.SecretAccessKey
	}

	var t table
	t.add("Key ID:", k.AccessKeyID)
	t.add("Key name:", k.Name)
	t.add("Secret key:", secret)
	t.add("Created:", formatTime(k.Created))
	t.add("Validity:", formatValidity(k.Expired))
	t.add("Expiration:", formatExpiration(k.Expiration))
	t.add()
	t.add("Can create buckets:", fmt.Sprint(k.Permissions.CreateBucket))
	fmt.Fprintln(w, "==== ACCESS KEY INFORMATION ====")
	t.print(w)

	buckets := table{{"Permissions", "ID", "Global aliases", "Local aliases"}}
	for _, b := range k.Buckets {
		buckets.add(formatPermissions(b.Permissions), shortID(b.ID), abbreviate(b.GlobalAliases), abbreviate(b.LocalAliases))
	}
	fmt.Fprintln(w, "\n==== BUCKETS FOR THIS KEY ====")
	buckets.print(w)
}
