package garage

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/quantity"
)

func (c *CommandLine) bucketCommand() *cobra.Command {
	list := c.remote("list", "List the buckets", cobra.NoArgs, func(s session, _ []string) error {
		return show(s, adminclient.ListBuckets, printBuckets)
	})
	create := c.remote("create NAME", "Create a bucket", cobra.ExactArgs(1), func(s session, args []string) error {
		return show(s, adminclient.CreateBucket(adminv2.NewBucket{GlobalAlias: &args[0]}), printBucket)
	})
	info := c.onBucket("info", "Show a bucket", func(s session, b adminv2.BucketInfo) error {
		printBucket(s.out, b)
		return nil
	})
	return group("bucket", "Manage buckets", list, create, info, confirmed(c.onBucket("delete", "Delete an empty bucket", deleteBucket)),
		c.permissionCommand("allow", "Give a key permissions", adminclient.AllowBucketKey),
		c.permissionCommand("deny", "Take permissions from a key", adminclient.DenyBucketKey),
		c.aliasCommand(), c.unaliasCommand(), c.websiteCommand(), c.quotaCommand(), c.cleanupCommand(),
		refused("inspect-object", "use hangar object inspect"),
	)
}

func findBucket(s session, pattern string) (adminv2.BucketInfo, error) {
	return fetch(s, adminclient.GetBucketInfo.With("search", pattern))
}

// onBucket returns a command whose argument is an alias of a bucket, or a prefix of its id.
func (c *CommandLine) onBucket(name, short string, run func(session, adminv2.BucketInfo) error) *cobra.Command {
	return c.remote(name+" BUCKET", short, cobra.ExactArgs(1), func(s session, args []string) error {
		b, err := findBucket(s, args[0])
		if err != nil {
			return err
		}
		return run(s, b)
	})
}

func deleteBucket(s session, b adminv2.BucketInfo) error {
	hasLocalAlias := slices.ContainsFunc(b.Keys, func(k adminv2.BucketInfoKey) bool { return len(k.BucketLocalAliases) > 0 })
	if len(b.GlobalAliases) > 1 || hasLocalAlias {
		return errors.New("the bucket has other aliases: remove them first with garage bucket unalias")
	}
	return report(s, adminclient.DeleteBucket.With("id", string(b.ID)), fmt.Sprintf("Bucket %s has been deleted.", b.ID))
}

func (c *CommandLine) permissionCommand(name, short string, op func(adminv2.PermissionBatch) adminclient.Op[adminv2.BucketInfo]) *cobra.Command {
	var pattern string
	var change adminv2.BucketPermChange
	cmd := c.onBucket(name, short, func(s session, b adminv2.BucketInfo) error {
		if pattern == "" {
			return errors.New("specify the key with --key")
		}
		key, err := findKey(s, pattern)
		if err != nil {
			return err
		}
		return show(s, op(adminclient.Permissions(b.ID, key.AccessKeyID, change)), printBucket)
	})
	cmd.Flags().StringVar(&pattern, "key", "", "name or id of the key")
	cmd.Flags().BoolVar(&change.Read, "read", false, "read objects")
	cmd.Flags().BoolVar(&change.Write, "write", false, "write objects")
	cmd.Flags().BoolVar(&change.Owner, "owner", false, "configure and delete the bucket")
	return cmd
}

func (c *CommandLine) aliasCommand() *cobra.Command {
	var local string
	cmd := c.remote("alias BUCKET NAME", "Add a name to a bucket", cobra.ExactArgs(2), func(s session, args []string) error {
		b, err := findBucket(s, args[0])
		if err != nil {
			return err
		}
		change := adminv2.AliasChange{BucketID: string(b.ID), GlobalAlias: &args[1]}
		if local != "" {
			key, err := findKey(s, local)
			if err != nil {
				return err
			}
			change = adminv2.AliasChange{BucketID: string(b.ID), LocalAlias: &args[1], AccessKeyID: &key.AccessKeyID}
		}
		return show(s, adminclient.AddBucketAlias(change), printBucket)
	})
	cmd.Flags().StringVar(&local, "local", "", "the only key that sees the name")
	return cmd
}

func (c *CommandLine) unaliasCommand() *cobra.Command {
	var local string
	cmd := c.remote("unalias NAME", "Remove a name from a bucket", cobra.ExactArgs(1), func(s session, args []string) error {
		name := args[0]
		if local == "" {
			b, err := fetch(s, adminclient.GetBucketInfo.With("globalAlias", name))
			if err != nil {
				return err
			}
			return show(s, adminclient.RemoveBucketAlias(adminv2.AliasChange{BucketID: string(b.ID), GlobalAlias: &name}), printBucket)
		}

		key, err := findKey(s, local)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(key.Buckets, func(b adminv2.KeyInfoBucket) bool { return slices.Contains(b.LocalAliases, name) })
		if i < 0 {
			return fmt.Errorf("key %s has no local alias %s", key.AccessKeyID, name)
		}
		change := adminv2.AliasChange{BucketID: string(key.Buckets[i].ID), LocalAlias: &name, AccessKeyID: &key.AccessKeyID}
		return show(s, adminclient.RemoveBucketAlias(change), printBucket)
	})
	cmd.Flags().StringVar(&local, "local", "", "the key whose local name it is")
	return cmd
}

func updateBucket(s session, b adminv2.BucketInfo, update adminv2.BucketUpdate) error {
	return show(s, adminclient.UpdateBucket(update).With("id", string(b.ID)), printBucket)
}

func (c *CommandLine) websiteCommand() *cobra.Command {
	var allow, deny bool
	var index, errorDocument string
	cmd := c.onBucket("website", "Publish a bucket as a website", func(s session, b adminv2.BucketInfo) error {
		if allow == deny {
			return errors.New("specify either --allow or --deny")
		}
		access := adminv2.WebsiteAccess{Enabled: &allow}
		if allow {
			access.IndexDocument = &index
		}
		if allow && errorDocument != "" {
			access.ErrorDocument = &errorDocument
		} else if allow && b.WebsiteConfig != nil {
			access.ErrorDocument = b.WebsiteConfig.ErrorDocument
		}
		return updateBucket(s, b, adminv2.BucketUpdate{WebsiteAccess: &access})
	})
	cmd.Flags().BoolVar(&allow, "allow", false, "turn the website on")
	cmd.Flags().BoolVar(&deny, "deny", false, "turn the website off")
	cmd.Flags().StringVarP(&index, "index-document", "i", "index.html", "object for paths that end in a slash")
	cmd.Flags().StringVarP(&errorDocument, "error-document", "e", "", "object for errors")
	return cmd
}

func (c *CommandLine) quotaCommand() *cobra.Command {
	var size, count string
	cmd := c.onBucket("set-quotas", "Limit a bucket", func(s session, b adminv2.BucketInfo) error {
		if size == "" && count == "" {
			return errors.New("specify --max-size or --max-objects")
		}
		maxSize, err := changeQuota(b.Quotas.MaxSize, size, parseSize)
		if err != nil {
			return fmt.Errorf("--max-size: %w", err)
		}
		maxObjects, err := changeQuota(b.Quotas.MaxObjects, count, func(text string) (int64, error) { return strconv.ParseInt(text, 10, 64) })
		if err != nil {
			return fmt.Errorf("--max-objects: %w", err)
		}
		return updateBucket(s, b, adminv2.BucketUpdate{Quotas: &adminv2.QuotaUpdate{MaxSize: maxSize, MaxObjects: maxObjects}})
	})
	cmd.Flags().StringVar(&size, "max-size", "", "a size, or none")
	cmd.Flags().StringVar(&count, "max-objects", "", "a number, or none")
	return cmd
}

// changeQuota returns a quota after the value of its flag. nil means no limit.
func changeQuota(current *int64, flag string, parse func(string) (int64, error)) (quota *int64, err error) {
	switch flag {
	case "":
		quota = current
	case "none":
	default:
		quota = new(int64)
		*quota, err = parse(flag)
	}
	return quota, err
}

func (c *CommandLine) cleanupCommand() *cobra.Command {
	var olderThan string
	cmd := c.remote("cleanup-incomplete-uploads BUCKET...", "Abort old multipart uploads", cobra.ArbitraryArgs, func(s session, patterns []string) error {
		age, err := quantity.Span(olderThan)
		if err != nil {
			return fmt.Errorf("--older-than: %w", err)
		}
		for _, pattern := range patterns {
			b, err := findBucket(s, pattern)
			if err != nil {
				return err
			}
			done, err := fetch(s, adminclient.CleanupIncompleteUploads(adminv2.OlderThan{BucketID: string(b.ID), OlderThanSecs: new(int64(age.Seconds()))}))
			if err != nil {
				return err
			}

			count := "no"
			if done.UploadsDeleted > 0 {
				count = fmt.Sprint(done.UploadsDeleted)
			}
			fmt.Fprintf(s.out, "%s: %s uploads deleted\n", shortID(b.ID), count)
		}
		return nil
	})
	cmd.Flags().StringVar(&olderThan, "older-than", "1d", "minimum age of an upload")
	return cmd
}
