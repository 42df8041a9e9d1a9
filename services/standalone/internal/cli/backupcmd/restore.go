package backupcmd

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/standalone/internal/backup"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
)

func restoreCommand(c *command.CLI) *cobra.Command {
	var o backup.RestoreOptions
	var asOf string
	var list, abandon bool
	cmd := &cobra.Command{
		Use: "restore SOURCE", GroupID: "care", Short: "Restore a backup: the whole store, or selected objects", Args: cobra.ExactArgs(1),
		ValidArgsFunction: cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs),
		Long: `Restore a backup from SOURCE, the DEST of hangar backup, into a new cluster of any
size or into one that is in use. Existing data is kept and not sent again, so the
command can be repeated after an interruption. Access keys, admin tokens and buckets
that were deleted in the cluster since the backup stay deleted, unless you pass
--revive. Bucket settings that differ from the backup are listed; --settings
restores them. Existing objects are read, and their missing blocks are restored, for
example after the loss of a disk.

With --bucket, only the objects of that bucket are restored, even if the bucket
itself was deleted. Objects that have changed since the backup are kept unless you
pass --overwrite. K2V items that differ from the backup are listed, but not restored.

Versions are restored with their ids, times and order. Newer versions are kept:
--overwrite adds the backup's content on top of them. A deleted object is restored
by removing the delete markers that are newer than the backup.

After a restore from another store's backup, the store, or the new bucket, is in
standby and changes nothing outside itself: see hangar promote.

A damaged file costs only the objects that need it. The exit code is 6 unless all of
the selected data is back.`,
		Example: "  hangar restore /mnt/usb/hangar\n  hangar restore /mnt/usb/hangar --list\n  hangar restore /mnt/usb/hangar --bucket photos --prefix holidays/ --as-of 2d",
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.Bucket == "" && (o.Prefix != "" || o.Overwrite) {
				return command.UsageError(errors.New("--prefix and --overwrite need --bucket"))
			}

			var err error
			if o.AsOf, err = parseAsOf(asOf, simtime.Now()); err != nil {
				return command.UsageError(err)
			}
			if abandon {
				return abandonRestores(c, cmd)
			}

			j, err := newJob(c, cmd, args[0])
			if err != nil {
				return err
			}
			if list {
				return j.list()
			}
			return j.restore(o)
		},
	}

	f := cmd.Flags()
	f.String(backupKeyFlag, "", "decrypt the backups with the key in this file")
	f.BoolVar(&list, "list", false, "only list the backups")
	f.BoolVar(&abandon, "abandon", false, "give up unfinished restores, and accept the store as it is")
	f.IntVar(&o.Number, "backup", 0, "use the backup with this number")
	f.StringVar(&asOf, "as-of", "", "use the last backup before this time, such as 2027-01-31T12:00:00Z, or at least this old, such as 2d (default: the newest)")
	f.StringVar(&o.Bucket, "bucket", "", "only the objects of this bucket, by name or id")
	f.BoolVar(&o.Revive, "revive", false, "also restore access keys, admin tokens and buckets that were deleted in this cluster; with --bucket, restore although a key has a revoked secret")
	f.BoolVar(&o.Settings, "settings", false, "also restore the settings of existing buckets, such as lifecycle rules, policy and versioning")
	f.StringVar(&o.Prefix, "prefix", "", "only objects with this key prefix; needs --bucket")
	f.BoolVar(&o.Overwrite, "overwrite", false, "replace objects that have changed since the backup; needs --bucket")
	cmd.MarkFlagsMutuallyExclusive("backup", "as-of")
	cmd.MarkFlagsMutuallyExclusive("list", "abandon")
	return cmd
}

// parseAsOf parses a time, or a duration before now.
func parseAsOf(s string, now time.Time) (time.Time, error) {
	if s == "" {
		return time.Time{}, nil
	}
	t, err := terminal.ParsePastTime(s, now, time.Local)
	if err != nil {
		return t, fmt.Errorf("--as-of: %w", err)
	}
	return t, nil
}

func (j *job) restore(o backup.RestoreOptions) error {
	store, err := j.store()
	if err != nil {
		return err
	}
	o.Progress = j.showProgress
	r, err := backup.Restore(j.cmd.Context(), j.repository, store, o)
	if r.Standby {
		j.nextSteps = func(p *terminal.Page) { j.printStandby(p, o.Bucket) }
	}
	return j.finish(r, r.Ledger, err, func(p *terminal.Page) {
		p.Line("Restored from backup ", r.Backup.Number, " of ", r.Backup.Began.Local().Format(time.DateTime), ": ",
			objectsAndVersions(r.Progress), " checked, ", terminal.Plural(r.Written, "row"), " written, ", terminal.Bytes(r.Copied), " copied")
		if r.Mended > 0 {
			p.Line(terminal.Plural(r.Mended, "unreadable object"), " repaired")
		}
	})
}

func abandonRestores(c *command.CLI, cmd *cobra.Command) error {
	api, err := c.API()
	if err != nil {
		return err
	}
	all, err := backup.Abandon(cmd.Context(), backup.Store{API: api})
	if err != nil {
		return err
	}
	return c.Print(cmd, all, func(p *terminal.Page) {
		p.Line(terminal.Plural(int64(len(all)), "unfinished restore"), " abandoned. Backups of this store prune older ones as usual")
	})
}

func (j *job) list() error {
	all, report, err := backup.All(j.cmd.Context(), j.repository)
	return j.finish(all, report, err, func(p *terminal.Page) {
		t := terminal.NewTable(">BACKUP", "STARTED", "", ">OBJECTS", ">OTHER VERSIONS", ">SIZE", "CLUSTER", "")
		for _, b := range all {
			note := ""
			switch {
			case b.Damage != "":
				t.Row(b.Number, "-", "", "-", "-", "-", "-", terminal.Bad("damaged"))
				continue
			case len(b.Restoring) > 0:
				note = "made during a restore"
			case len(b.Unreadable) > 0:
				note = "incomplete"
			}
			t.Row(b.Number, b.Began.Local().Format(time.DateTime), terminal.Faint(p.Since(b.Began)), terminal.Count(b.Objects), terminal.Count(b.Versions),
				terminal.Bytes(b.Bytes), fmt.Sprintf("%.8s", b.Cluster), terminal.Warn(note))
		}
		p.Table(t)
	})
}
