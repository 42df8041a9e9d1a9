package bucketcmd

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func bucketWebsite(c *command.CLI) *cobra.Command {
	var allow, deny bool
	var index, errorDocument string
	cmd := &cobra.Command{
		Use: "website BUCKET", Short: "Turn the website of a bucket on or off", Args: cobra.ExactArgs(1),
		Example: "  hangar bucket website blog --allow --index-document index.html --error-document 404.html\n  hangar bucket website blog --deny",
		RunE: func(cmd *cobra.Command, args []string) error {
			site := adminv2.WebsiteAccess{Enabled: &allow}
			if allow {
				site.IndexDocument = &index
				if errorDocument != "" {
					site.ErrorDocument = &errorDocument
				}
			}
			return updateBucket(c, cmd, args[0], adminv2.BucketUpdate{WebsiteAccess: &site}, "")
		},
	}

	cmd.Flags().BoolVar(&allow, "allow", false, "enable the website")
	cmd.Flags().BoolVar(&deny, "deny", false, "disable the website")
	cmd.Flags().StringVar(&index, "index-document", "index.html", "name of the page that is served for a folder")
	cmd.Flags().StringVar(&errorDocument, "error-document", "", "key of the page shown for errors")
	cmd.MarkFlagsOneRequired("allow", "deny")
	cmd.MarkFlagsMutuallyExclusive("allow", "deny")
	return cmd
}

// none takes a quota away.
const none = "none"

// limit parses the flag of a quota. An empty flag keeps the current quota.
func limit(s string, current *int64, parse func(string) (int64, error)) (*int64, error) {
	switch s {
	case "":
		return current, nil
	case none:
		return nil, nil
	}
	n, err := parse(s)
	return &n, err
}

func parseCount(s string) (int64, error) {
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil || n < 1 {
		return 0, fmt.Errorf("number of objects %q: want a number, or none", s)
	}
	return n, nil
}

func bucketQuotas(c *command.CLI) *cobra.Command {
	var size, objects string
	cmd := &cobra.Command{
		Use: "set-quotas BUCKET", Short: "Set the quotas of a bucket", Args: cobra.ExactArgs(1),
		Long: `Limit the size and the number of objects of a bucket. A quota that you do not pass
stays unchanged.`,
		Example: "  hangar bucket set-quotas photos --max-size 10GiB --max-objects 100000\n  hangar bucket set-quotas photos --max-size none",
		RunE: func(cmd *cobra.Command, args []string) error {
			b, revision, err := c.ReadBucket(cmd, args[0])
			if err != nil {
				return err
			}

			q := adminv2.QuotaUpdate(b.Quotas) // the API sets both at once
			if q.MaxSize, err = limit(size, q.MaxSize, terminal.ParseBytes); err != nil {
				return command.UsageError(err)
			}
			if q.MaxObjects, err = limit(objects, q.MaxObjects, parseCount); err != nil {
				return command.UsageError(err)
			}
			return command.Run(c, cmd, adminclient.UpdateBucket(adminv2.BucketUpdate{Quotas: &q}).With("id", string(b.ID)).WithAccess().IfUnchanged(revision), printBucket)
		},
	}

	cmd.Flags().StringVar(&size, "max-size", "", "total size of all objects, such as 10GiB, or none")
	cmd.Flags().StringVar(&objects, "max-objects", "", "number of objects, or none")
	cmd.MarkFlagsOneRequired("max-size", "max-objects")
	c.CompleteFlag(cmd, "max-size", command.Words(none))
	c.CompleteFlag(cmd, "max-objects", command.Words(none))
	return cmd
}

func bucketInspect(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "inspect-object BUCKET KEY", Short: "Show how an object is stored", Args: cobra.ExactArgs(2),
		Example: "  hangar bucket inspect-object photos holidays/1.jpg",
		RunE: command.On(c.FindBucket, func(cmd *cobra.Command, b adminv2.BucketInfo, args []string) error {
			return command.Run(c, cmd, adminclient.InspectObject.With("bucketId", string(b.ID)).With("key", args[1]), printVersions)
		}),
	}
}

func printVersions(p *terminal.Page, o adminv2.InspectedObject) {
	p.Line(terminal.Strong("Key"), " ", o.Key)
	for _, v := range o.Versions {
		p.Line()
		t := terminal.NewTable()
		t.Row(terminal.Strong("Version"), v.UUID)
		t.Row("Written", p.Since(v.Timestamp))
		var state []string

		for _, s := range []struct {
			on   bool
			name string
		}{{v.DeleteMarker, "delete marker"}, {v.Uploading, "being uploaded"}, {v.Aborted, "aborted"}, {v.Encrypted, "encrypted"}, {v.Inline, "inline"}, {v.ContentLost, "content lost: see hangar object lost"}} {
			if s.on {
				state = append(state, s.name)
			}
		}

		t.RowIfSet("State", strings.Join(state, ", "))
		if v.Size != nil {
			t.Row("Size", fmt.Sprintf("%s (%s bytes)", terminal.Bytes(*v.Size), terminal.Count(*v.Size)))
		}
		if v.ETag != nil {
			t.Row("ETag", *v.ETag)
		}

		for _, h := range v.Headers {
			t.Row("Header", h[0]+": "+h[1])
		}
		p.Table(t)
		if len(v.Blocks) == 0 {
			continue
		}

		blocks := terminal.NewTable(">PART", ">OFFSET", ">SIZE", "BLOCK")
		for _, b := range v.Blocks {
			blocks.Row(b.PartNumber, terminal.Count(b.Offset), terminal.Bytes(b.Size), b.Hash)
		}

		p.Table(blocks)
		if v.BlocksOmitted > 0 {
			p.Line("and ", terminal.Plural(v.BlocksOmitted, "more block"))
		}
	}
}

func bucketCleanup(c *command.CLI) *cobra.Command {
	var older string
	cmd := &cobra.Command{
		Use: "cleanup-incomplete-uploads BUCKET", Short: "Delete unfinished multipart uploads", Args: cobra.ExactArgs(1),
		Example: "  hangar bucket cleanup-incomplete-uploads photos --older-than 1d",
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := terminal.ParseRetention(older)
			if err != nil {
				return command.UsageError(err)
			}
			b, err := c.FindBucket(cmd, args[0])
			if err != nil {
				return err
			}
			in := adminv2.OlderThan{BucketID: string(b.ID), OlderThanSecs: new(int64(d / time.Second))}
			return command.Run(c, cmd, adminclient.CleanupIncompleteUploads(in), func(p *terminal.Page, out adminv2.CleanedUp) {
				p.Line(terminal.Plural(out.UploadsDeleted, "upload"), " dropped")
			})
		},
	}
	cmd.Flags().StringVar(&older, "older-than", "1d", "only uploads older than this, such as 12h or 7d")
	return cmd
}
