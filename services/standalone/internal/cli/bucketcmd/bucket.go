// Package bucketcmd implements hangar bucket and hangar object, which manage buckets, their
// settings and the versions of their objects.
package bucketcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// BucketCommand returns hangar bucket.
func BucketCommand(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "bucket", GroupID: "use", Short: "Create, list, share, limit and delete buckets",
		Long: `A bucket is identified by a global alias, its id, or a prefix of its id (at least 4
characters).`,
		Example: "  hangar bucket create photos\n  hangar bucket allow photos phone --read --write\n  hangar bucket info photos",
	}

	cmd.AddCommand(
		bucketCreate(c), bucketList(c), bucketShow(c), bucketDelete(c),
		bucketPermission(c, "allow", "grant", adminclient.AllowBucketKey, "Grant a key access to a bucket"),
		bucketPermission(c, "deny", "revoke", adminclient.DenyBucketKey, "Revoke access of a key to a bucket"),
		bucketAlias(c, "alias", adminclient.AddBucketAlias, "Add an alias to a bucket"),
		bucketAlias(c, "unalias", adminclient.RemoveBucketAlias, "Remove an alias from a bucket"),
		bucketSet(c), bucketRewind(c), bucketClone(c), bucketWebsite(c), bucketQuotas(c), bucketInspect(c), bucketCleanup(c),
	)
	return c.CompleteFirstArg(cmd, "BUCKET", command.BucketNames)
}

func bucketCreate(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "create NAME", Short: "Create a bucket", Args: cobra.ExactArgs(1),
		Example: "  hangar bucket create photos",
		RunE: func(cmd *cobra.Command, args []string) error {
			return command.Run(c, cmd, adminclient.CreateBucket(adminv2.NewBucket{GlobalAlias: &args[0]}).WithAccess(), printBucket)
		},
	}
}

func bucketList(c *command.CLI) *cobra.Command {
	var sizes bool
	cmd := &cobra.Command{
		Use: "list", Short: "List all buckets", Args: cobra.NoArgs,
		Example: "  hangar bucket list\n  hangar bucket list --sizes\n  hangar bucket list --json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if sizes {
				return bucketSizes(c, cmd)
			}
			return command.Run(c, cmd, adminclient.ListBuckets, func(p *terminal.Page, list []adminv2.BucketItem) {
				t := terminal.NewTable("ID", "CREATED", "NAMES", "PUBLIC")
				for _, b := range list {
					names := b.GlobalAliases
					for _, l := range b.LocalAliases {
						names = append(names, l.Alias+" (of "+l.AccessKeyID+")")
					}
					t.Row(command.FullID(b.ID), p.Since(b.Created), strings.Join(names, ", ")+cloneMark(b.Clone), command.PublicMark(b.Public))
				}
				p.List(t, noBuckets)
			})
		},
	}
	cmd.Flags().BoolVar(&sizes, "sizes", false, "show each bucket's object count, size and access keys")
	return cmd
}

const noBuckets = "No buckets yet. Create one with: hangar bucket create NAME"

// bucketSizes lists all buckets with what they hold, the largest first.
func bucketSizes(c *command.CLI, cmd *cobra.Command) error {
	return command.Run(c, cmd, adminclient.ListBucketsInfo.WithAccess(), func(p *terminal.Page, list []adminv2.BucketInfo) {
		slices.SortStableFunc(list, func(a, b adminv2.BucketInfo) int { return cmp.Compare(b.TotalBytes(), a.TotalBytes()) })
		t := terminal.NewTable("NAME", "OBJECTS", "SIZE", "OLD VERSIONS", "TOTAL", "ACCESS")
		for _, b := range list {
			var keys []string
			for _, who := range b.Access {
				if who.Kind == adminv2.PrincipalAnonymous && b.Public != nil {
					who.Name += " (" + b.Public.Label + ")"
				}
				if who.Inactive == "" {
					keys = append(keys, who.Name)
				}
			}
			t.Row(command.BucketName(b.ID, b.GlobalAliases)+cloneMark(b.Clone), terminal.Count(b.Objects), terminal.Bytes(b.Bytes), terminal.Bytes(b.NoncurrentBytes), terminal.Bytes(b.TotalBytes()), strings.Join(keys, ", "))
		}
		p.List(t, noBuckets)
	})
}

func bucketShow(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "info BUCKET", Short: "Show a bucket's size, settings and access keys", Args: cobra.ExactArgs(1),
		Example: "  hangar bucket info photos\n  hangar bucket info 5f3c",
		RunE: command.On(c.FindBucket, func(cmd *cobra.Command, b adminv2.BucketInfo, _ []string) error {
			return command.Run(c, cmd, adminclient.GetBucketInfo.With("id", string(b.ID)).WithAccess(), printBucket)
		}),
	}
}

func printBucket(p *terminal.Page, b adminv2.BucketInfo) {
	t := terminal.NewTable()
	t.Row(terminal.Strong("Bucket"), strings.Join(b.GlobalAliases, ", "))
	t.Row("ID", command.FullID(b.ID))
	t.Row("Created", p.Since(b.Created))
	if b.Clone != nil {
		t.Row("Clone of", cloneText(b))
	}
	t.Row("Objects", terminal.Count(b.Objects)+ofQuota(b.Objects+b.NoncurrentVersions, b.Quotas.MaxObjects, terminal.Count))
	t.Row("Size", fmt.Sprintf("%s (%s bytes)", terminal.Bytes(b.Bytes), terminal.Count(b.Bytes))+ofQuota(b.Bytes+b.NoncurrentBytes, b.Quotas.MaxSize, terminal.Bytes))
	if b.NoncurrentVersions > 0 {
		t.Row("Old versions", fmt.Sprintf("%s, %s", terminal.Count(b.NoncurrentVersions), terminal.Bytes(b.NoncurrentBytes)))
	}

	unfinished := terminal.Count(b.UnfinishedUploads)
	if b.UnfinishedMultipartUploadBytes > 0 {
		unfinished += ", " + terminal.Bytes(b.UnfinishedMultipartUploadBytes)
	}

	t.Row("Unfinished uploads", unfinished)
	items := terminal.Count(b.K2VItems)
	if b.K2VBytes > 0 {
		items += ", " + terminal.Bytes(b.K2VBytes)
	}

	t.Row("K2V items", items)
	site := "off"
	if w := b.WebsiteConfig; b.WebsiteAccess && w != nil {
		site = "on, index " + w.IndexDocument
		if w.ErrorDocument != nil {
			site += ", errors " + *w.ErrorDocument
		}
	} else if b.WebsiteAccess {
		site = "on"
	}

	t.Row("Website", site)
	if b.Public != nil {
		t.Row("Anonymous access", command.PublicMark(b.Public))
	} else if b.Access != nil {
		t.Row("Anonymous access", "none")
	}

	for _, k := range b.Keys {
		for _, alias := range k.BucketLocalAliases {
			t.Row("Local alias", alias+" (of "+k.AccessKeyID+")")
		}
	}

	for _, r := range b.CORSRules {
		t.Row("CORS", strings.Join(r.AllowedMethod, ", ")+" from "+strings.Join(r.AllowedOrigin, ", "))
	}
	if n := len(b.LifecycleRules); n > 0 {
		t.Row("Lifecycle", terminal.Plural(int64(n), "rule"))
	}

	printHistory(t, b)
	printSettings(t, &b.Settings)
	p.Table(t)
	p.Line()
	if len(b.Access)+len(b.GroupGrants) == 0 {
		p.Line("No key has access yet. Grant it with: hangar bucket allow ", command.BucketName(b.ID, b.GlobalAliases), " KEY --read --write")
		return
	}
	p.Table(command.AccessTable(b.Access, b.GroupGrants...))
}

// ofQuota says how much of a quota is used, in the units of format; nothing without a quota.
func ofQuota(have int64, quota *int64, format func(int64) string) string {
	switch {
	case quota == nil:
		return ""
	case *quota <= 0:
		return " of a quota of " + format(*quota)
	}
	return fmt.Sprintf(" of a quota of %s, %.0f %%", format(*quota), 100*float64(have)/float64(*quota))
}

type bucketOp = adminclient.Op[adminv2.BucketInfo]

func bucketPermission(c *command.CLI, use, alias string, op func(adminv2.PermissionBatch) bucketOp, short string) *cobra.Command {
	var p adminv2.BucketPermChange
	cmd := &cobra.Command{
		Use: use + " BUCKET KEY", Aliases: []string{alias}, Short: short, Args: cobra.ExactArgs(2),
		Long:              short + ". hangar bucket " + alias + " is the same.",
		ValidArgsFunction: c.CompleteArgs(false, command.BucketNames, command.KeyNames),
		Example:           fmt.Sprintf("  hangar bucket %[1]s photos phone --read --write\n  hangar bucket %[1]s photos GK0123456789abcdef01234567 --owner", use),
		RunE: command.On(c.FindBucket, func(cmd *cobra.Command, b adminv2.BucketInfo, args []string) error {
			key, err := c.FindKey(cmd, args[1])
			if err != nil {
				return err
			}
			return changePermission(c, cmd, op(adminclient.Permissions(b.ID, key, p)))
		}),
	}

	cmd.Flags().BoolVar(&p.Read, "read", false, "read objects and list them")
	cmd.Flags().BoolVar(&p.Write, "write", false, "write and delete objects")
	cmd.Flags().BoolVar(&p.Owner, "owner", false, "delete the bucket, change its settings and bypass governance locks")
	cmd.MarkFlagsOneRequired("read", "write", "owner")
	return cmd
}

func bucketAlias(c *command.CLI, use string, op func(adminv2.AliasChange) bucketOp, short string) *cobra.Command {
	var local string
	cmd := &cobra.Command{
		Use: use + " BUCKET NAME", Short: short, Args: cobra.ExactArgs(2),
		Long:    short + ". A local alias is visible to one access key only.",
		Example: fmt.Sprintf("  hangar bucket %[1]s photos pictures\n  hangar bucket %[1]s photos mine --local phone", use),
		RunE: command.On(c.FindBucket, func(cmd *cobra.Command, b adminv2.BucketInfo, args []string) error {
			in := adminv2.AliasChange{BucketID: string(b.ID), GlobalAlias: &args[1]}
			if local != "" {
				key, err := c.FindKey(cmd, local)
				if err != nil {
					return err
				}
				in = adminv2.AliasChange{BucketID: string(b.ID), AccessKeyID: &key, LocalAlias: &args[1]}
			}
			return command.Run(c, cmd, op(in).WithAccess(), printBucket)
		}),
	}

	cmd.Flags().StringVar(&local, "local", "", "only for this key (a local alias)")
	c.CompleteFlag(cmd, "local", command.KeyNames)
	return cmd
}

// updateBucket changes settings of a bucket and shows it. If they were computed from the present
// settings, revision is that of ReadBucket; otherwise it is empty.
func updateBucket(c *command.CLI, cmd *cobra.Command, word string, in adminv2.BucketUpdate, revision string) error {
	b, err := c.FindBucket(cmd, word)
	if err != nil {
		return err
	}
	return command.Run(c, cmd, adminclient.UpdateBucket(in).With("id", string(b.ID)).WithAccess().IfUnchanged(revision), printBucket)
}
