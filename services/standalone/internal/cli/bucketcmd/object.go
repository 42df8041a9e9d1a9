package bucketcmd

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// ObjectCommand returns hangar object.
func ObjectCommand(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "object", GroupID: "use", Short: "List object versions, and undelete objects",
		Long: `A bucket with versioning keeps overwritten and deleted objects. Enable it with:
hangar bucket set BUCKET --versioning on`,
		Example: "  hangar object deleted photos\n  hangar object undelete photos 2026/\n  hangar object versions photos 2026/cat.jpg",
	}
	cmd.AddCommand(objectDeleted(c), objectRestore(c), objectVersionList(c), objectLost(c))
	return c.CompleteFirstArg(cmd, "BUCKET", command.BucketNames)
}

// deletedPages runs the callback for each page of deleted objects.
func deletedPages(c *command.CLI, cmd *cobra.Command, b adminv2.BucketInfo, prefix string, visit func(adminv2.DeletedObjects) error) error {
	after := ""
	for {
		page, err := command.Fetch(c, cmd, adminclient.ListDeletedObjects.With("bucketId", string(b.ID)).With("prefix", prefix).With("after", after))
		if err != nil {
			return err
		}
		if err := visit(page); err != nil || page.Next == "" {
			return err
		}
		after = page.Next
	}
}

// prefixOf returns PREFIX from the arguments BUCKET [PREFIX].
func prefixOf(args []string) string { return strings.Join(args[1:], "") }

func objectDeleted(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "deleted BUCKET [PREFIX]", Short: "List deleted objects that can be restored", Args: cobra.RangeArgs(1, 2),
		Example: "  hangar object deleted photos\n  hangar object deleted photos 2026/",
		RunE: command.On(c.FindBucket, func(cmd *cobra.Command, b adminv2.BucketInfo, args []string) error {
			all := adminv2.DeletedObjects{}
			err := deletedPages(c, cmd, b, prefixOf(args), func(page adminv2.DeletedObjects) error {
				all.Objects = append(all.Objects, page.Objects...)
				return nil
			})
			if err != nil {
				return err
			}

			return c.Print(cmd, all, func(p *terminal.Page) {
				t := terminal.NewTable("DELETED", "SIZE OF ALL VERSIONS", "VERSIONS", "KEY")
				for _, o := range all.Objects {
					t.Row(p.Since(o.Deleted), terminal.Bytes(o.Bytes), terminal.Count(o.Versions), o.Key)
				}
				p.List(t, "No deleted object can be restored. Only buckets with versioning keep deleted objects.")
			})
		}),
	}
}

func objectVersionList(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "versions BUCKET KEY", Short: "List the versions of an object, newest first", Args: cobra.ExactArgs(2),
		Long: `List the versions of an object, newest first. To restore one, copy it over the
object with any S3 client:
aws s3api copy-object --bucket B --key K --copy-source "B/K?versionId=ID"`,
		Example: "  hangar object versions photos 2026/cat.jpg",
		RunE: command.On(c.FindBucket, func(cmd *cobra.Command, b adminv2.BucketInfo, args []string) error {
			return command.Run(c, cmd, adminclient.ListObjectVersions.With("bucketId", string(b.ID)).With("key", args[1]), func(p *terminal.Page, page adminv2.Versions) {
				t := terminal.NewTable("MODIFIED", "SIZE", "VERSION", "")
				for _, v := range page.Versions {
					size := terminal.Bytes(v.Size)
					note := ""
					if v.DeleteMarker {
						size, note = "-", "deleted"
					}
					if v.LegalHold {
						note = "legal hold"
					} else if v.RetainedUntil != nil && v.RetainedUntil.After(simtime.Now()) {
						note = "locked until " + v.RetainedUntil.Format(time.DateOnly)
					}
					t.Row(v.Modified.Local().Format("2006-01-02T15:04:05.000Z07:00"), size, v.VersionID, note)
				}

				p.Table(t)
				if page.More {
					p.Line("There are more.")
				}
			})
		}),
	}
}
