package bucketcmd

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/time/rate"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func bucketDelete(c *command.CLI) *cobra.Command {
	var force bool
	cmd := c.Dangerous(&cobra.Command{
		Use: "delete BUCKET", Short: "Delete an empty bucket, or with --force also its objects", Args: cobra.ExactArgs(1),
		Long: `Delete a bucket, which must be empty unless you pass --force. Versions under
Object Lock retention or a legal hold are never deleted, and the bucket then stays.
An interrupted deletion can be repeated.`,
		Example: "  hangar bucket delete photos\n  hangar bucket delete photos --force --yes",
		RunE: command.On(c.FindBucket, func(cmd *cobra.Command, b adminv2.BucketInfo, args []string) error {
			question := fmt.Sprintf("Delete the bucket %s and all its names?", args[0])
			if force {
				question = fmt.Sprintf("Permanently delete the bucket %s with its %s and all old versions (%s)?",
					command.BucketName(b.ID, b.GlobalAliases), terminal.Plural(b.Objects, "object"), terminal.Bytes(b.TotalBytes()))
			}
			if err := c.Confirm(cmd, question); err != nil {
				return err
			}

			if force {
				if err := emptyBucket(c, cmd, b.ID); err != nil {
					return err
				}
			}
			return command.Report(c, cmd, adminclient.DeleteBucket.With("id", string(b.ID)), "The bucket "+args[0]+" is deleted")
		}),
	})
	cmd.Flags().BoolVar(&force, "force", false, "first empty the bucket: permanently delete all objects and old versions")
	return cmd
}

// emptyBucket deletes all versions, and fails with a report if some remain.
func emptyBucket(c *command.CLI, cmd *cobra.Command, id adminv2.BucketID) error {
	progress := terminal.NewProgress(cmd.ErrOrStderr())
	outcomes, err := emptyPages(c, cmd, id, progress)
	if err := errors.Join(err, progress.Clear()); err != nil {
		return err
	}

	kept := outcomes.Count(ledger.Failed)
	if kept == 0 {
		return nil
	}
	err = c.Print(cmd, adminv2.EmptiedPage{Outcomes: outcomes}, func(p *terminal.Page) {
		p.Done(outcomes)
		p.Ledger(outcomes)
	})
	if err != nil {
		return err
	}
	return command.PartialError(fmt.Errorf("the bucket stays, because %s could not be deleted", terminal.Plural(kept, "version")))
}

func emptyPages(c *command.CLI, cmd *cobra.Command, id adminv2.BucketID, progress *terminal.Progress) (ledger.Report, error) {
	var total ledger.Ledger
	updates := rate.Sometimes{Interval: 2 * time.Second}
	in := adminv2.Emptying{BucketID: id}
	for {
		page, err := command.Fetch(c, cmd, adminclient.EmptyBucket(in))
		total.Add(page.Outcomes...)
		deleted := terminal.Plural(total.Report().Count(ledger.Done), "version") + " deleted"
		if err != nil {
			return nil, fmt.Errorf("stopped with at least %s: %w", deleted, err)
		}
		if page.Next == "" {
			return total.Report(), nil
		}

		in.After = page.Next
		updates.Do(func() { err = progress.Show(deleted + "\n") })
		if err != nil {
			return nil, err
		}
	}
}
