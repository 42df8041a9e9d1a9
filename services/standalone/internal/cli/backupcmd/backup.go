// Package backupcmd implements hangar backup, restore and autobackup, the command line of package backup.
package backupcmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/backup"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/feature"
)

// Commands returns hangar backup and hangar restore.
func Commands(c *command.CLI) []*cobra.Command {
	return []*cobra.Command{backupCommand(c), restoreCommand(c), promoteCommand(c), autobackupCommand(c)}
}

// previousRelease is the only release to which a store can be rolled back. Its level is feature.Oldest.
const previousRelease = "1.3"

// backupFlags holds the flags of hangar backup.
type backupFlags struct {
	backup.Options
	interval                              time.Duration
	keep, release, every                  string
	verify, verifyOnly, pruneOnly, retire bool
	forget                                []int
}

func backupCommand(c *command.CLI) *cobra.Command {
	var o backupFlags
	cmd := &cobra.Command{
		Use: "backup DEST", GroupID: "care", Short: "Back up the whole store to another disk or S3 server", Args: cobra.ExactArgs(1),
		ValidArgsFunction: cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs),
		Long: `Back up the whole store, while it is online, to DEST: a directory, or
s3://BUCKET/FOLDER on another S3 server (with AWS_ACCESS_KEY_ID,
AWS_SECRET_ACCESS_KEY and AWS_ENDPOINT_URL). The first run needs --new and copies
everything; later runs are incremental. An interrupted backup resumes where it
stopped.

If a server is configured with DEST, that server writes the backup, with its own
credentials, key and retention. DEST may then also be a name from hangar status.

Old backups are pruned: all backups of the last two days are kept, then one per day
for a month, then one per week up to the age given by --keep. If DEST is full, pruning
comes first. The backups of another store are left alone.

A backup holds all versions and delete markers, with their ids, retention and legal
holds.

DEST holds the secrets of all access keys. To encrypt it, create a key with hangar
seal key new FILE, and pass --key-file FILE from the first backup on. To restore a
backup, use hangar restore; see docs/reference/backup.md.`,
		Example: "  hangar backup /mnt/usb/hangar --new\n  hangar backup /mnt/usb/hangar\n  hangar backup /mnt/usb/hangar --verify\n  hangar backup offsite",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if o.Keep, err = terminal.ParseRetention(o.keep); err != nil {
				return command.UsageError(err)
			}

			if o.release != "" {
				if o.release != previousRelease {
					return command.UsageError(errors.New("--for-release must be " + previousRelease + ": this version writes no backups for earlier releases"))
				}
				o.Level = feature.Oldest
			}

			if o.every != "" {
				o.interval, err = terminal.ParseDuration(o.every)
				if err != nil || o.interval < time.Hour || o.interval > 366*24*time.Hour {
					return command.UsageError(errors.New("--expect-every must be between an hour and a year, such as 1d or 7d"))
				}
			}

			if o.retire {
				return retire(c, cmd, args[0])
			}

			maintenance := o.verifyOnly || o.pruneOnly || len(o.forget) > 0
			if !maintenance {
				if handled, err := backUpOnServer(c, cmd, args[0], o); handled {
					return err
				}
			}

			j, err := newJob(c, cmd, args[0])
			if err != nil {
				if !maintenance {
					recordSetupFailure(c, cmd, args[0], err)
				}
				return err
			}

			if maintenance {
				return j.maintain(o)
			}
			return j.backUp(o)
		},
	}

	f := cmd.Flags()
	f.BoolVar(&o.New, "new", false, "initialize a destination that holds no backups of this store yet")
	f.StringVar(&o.keep, "keep", "1y", "how long backups are kept, such as 30d or 2y")
	f.BoolVar(&o.verify, "verify", false, "first verify the existing backups, and copy damaged data again")
	f.BoolVar(&o.verifyOnly, "verify-only", false, "only verify the existing backups; needs no server")
	f.BoolVar(&o.pruneOnly, "prune-only", false, "only prune old backups; needs no server and no free space")
	f.IntSliceVar(&o.forget, "forget", nil, "only delete the backups with these numbers, permanently")
	f.StringVar(&o.every, "expect-every", "", "declare that DEST gets a backup this often, such as 1d, and is otherwise overdue")
	f.BoolVar(&o.retire, "retire", false, "only stop monitoring DEST, which gets no more backups; deletes no files")
	f.BoolVar(&o.CurrentOnly, "current-only", false, "leave out noncurrent versions and delete markers")
	f.StringVar(&o.release, "for-release", "", "for a rollback: leave out data that release "+previousRelease+" would refuse")
	f.String(backupKeyFlag, "", "encrypt the backups with the key in this file")
	cmd.MarkFlagsMutuallyExclusive("verify", "verify-only", "prune-only", "forget", "retire")
	cmd.MarkFlagsMutuallyExclusive("expect-every", "verify-only", "prune-only", "forget", "retire")
	return cmd
}

// record updates the store's record of a destination without opening the destination.
func record(c *command.CLI, cmd *cobra.Command, report adminv2.BackupReport) error {
	api, err := c.API()
	if err != nil {
		return err
	}
	report.Location = backup.Locate(report.Destination, os.Getenv)
	return backup.Store{API: api}.Record(cmd.Context(), report)
}

func retire(c *command.CLI, cmd *cobra.Command, destination string) error {
	report := adminv2.BackupReport{Result: adminv2.BackupRetired, Destination: destination}
	if err := record(c, cmd, report); err != nil {
		return err
	}
	return c.Print(cmd, report, func(p *terminal.Page) {
		p.Line(destination, " is no longer monitored, unless a server still has it in its settings. Its backups were not deleted")
	})
}

// recordSetupFailure reports a backup that could not start, for example without its key file.
func recordSetupFailure(c *command.CLI, cmd *cobra.Command, destination string, failure error) {
	report := adminv2.BackupReport{Result: adminv2.BackupFailed, Destination: destination, Error: failure.Error()}
	if err := record(c, cmd, report); err != nil {
		fmt.Fprintln(cmd.ErrOrStderr(), "Warning: hangar status will not show this failure:", terminal.Clean(err.Error()))
	}
}

func (j *job) backUp(o backupFlags) error {
	store, err := j.store()
	if err != nil {
		return err
	}

	o.Progress = j.showProgress
	if o.verify {
		o.Verify = backup.Everything
	}

	t, err := backup.Take(j.cmd.Context(), store, j.repository, o.Options)
	var undeclared error
	if err == nil && o.interval > 0 {
		declaration := adminv2.BackupDeclaration{Location: j.repository.Location(), EverySeconds: int64(o.interval.Seconds())}
		if err := adminclient.DeclareBackupDestination(declaration).Send(j.cmd.Context(), store.API); err != nil {
			undeclared = command.PartialError(fmt.Errorf("the backup was written, but --expect-every is not recorded: %w", err))
		}
	}
	return cmp.Or(j.printBackup(j.repository.String(), t, err), undeclared)
}

func (j *job) printBackup(location string, t backup.Taken, err error) error {
	return j.finish(t, t.Ledger, err, func(p *terminal.Page) {
		p.Line("Backup ", t.Backup.Number, " is in ", location, ": ", objectsAndVersions(t.Progress), ", ", terminal.Bytes(t.Backup.Bytes), "; ", terminal.Bytes(t.Copied), " copied")
		if t.FilesVerified > 0 {
			p.Line(terminal.Plural(t.FilesVerified, "file"), " verified")
		}
		if t.Dropped > 0 {
			p.Line(terminal.Plural(t.Dropped, "old backup"), " dropped")
		}
	})
}

// maintain verifies or prunes a repository without a backup.
func (j *job) maintain(o backupFlags) (err error) {
	var result struct{ Ledger ledger.Report }
	switch ctx := j.cmd.Context(); {
	case o.verifyOnly:
		result.Ledger, err = backup.Verify(ctx, j.repository, backup.Everything, j.showProgress)
	case o.pruneOnly:
		result.Ledger, err = backup.Prune(ctx, j.repository, o.Keep, nil, j.showProgress)
	default:
		result.Ledger, err = backup.Prune(ctx, j.repository, 0, o.forget, j.showProgress)
	}

	if errors.Is(err, backup.ErrNoRepository) && !strings.ContainsAny(j.repository.String(), `/\`) {
		err = fmt.Errorf("%s %w: is the disk mounted? This flag works without a server, and needs the path or s3:// URL of a destination, not its name", j.repository, backup.ErrNoRepository)
	}

	return j.finish(result, result.Ledger, err, func(p *terminal.Page) {
		if len(result.Ledger) == 0 {
			p.Line("Nothing to do in ", j.repository.String())
		}
		p.Done(result.Ledger)
	})
}
