package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/backup"
	"hangar.example/hangar.git/services/standalone/internal/backup/autobackup"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

const jobPollInterval = 250 * time.Millisecond

var errNoRunner = errors.New("no process with this destination has answered: start it, and repeat the command")

// configured is a destination that a server backs up to.
type configured struct {
	adminv2.BackupRunner
	request adminv2.BackupRequest
	// named means that the user gave a name or an id, which this command cannot open by itself.
	named bool
}

// findConfigured returns the configured destination that an argument stands for, or nil. A path stands
// only for a directory of this host. Errors: ExitUsage if the argument is ambiguous.
func findConfigured(status adminv2.BackupStatus, arg, host string, env func(string) string) (*configured, error) {
	location := backup.Locate(arg, env)
	isS3 := strings.HasPrefix(arg, "s3://")
	anyServer := isS3 && env("AWS_ACCESS_KEY_ID") == "" // as under sudo

	var found *configured
	for _, d := range status.Destinations {
		for _, r := range d.Runners() {
			match := &configured{BackupRunner: r, request: adminv2.BackupRequest{ID: d.ID}}
			switch {
			case arg == d.ID, arg != "" && arg == r.Name:
				match.named = true
			case isS3 && d.Location == location, anyServer && strings.HasPrefix(d.Location, location+" at "):
			case r.Host == host && (d.Location == location || sameDirectory(d.Location, location)):
				match.request.Host = host
			default:
				continue
			}

			if found != nil && found.request.ID != d.ID {
				return nil, command.UsageError(fmt.Errorf("%s is ambiguous: write %s for %s, or %s for %s", arg, found.request.ID, found.Location, d.ID, d.Location))
			}
			found = match
		}
	}
	return found, nil
}

func sameDirectory(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}

// accepts reports whether the server's settings agree with the flags.
func (d *configured) accepts(cmd *cobra.Command, o backupFlags) bool {
	key := cmd.Flags().Lookup(backupKeyFlag)
	otherKey := key.Changed && (d.KeyFile == "" || key.Value.String() != d.KeyFile)
	otherKeep := cmd.Flags().Changed("keep") && int64(o.Keep.Seconds()) != d.KeepSeconds
	return !otherKey && !otherKeep && !o.CurrentOnly && o.Level == 0
}

func isRefused(err error) bool {
	e, ok := errors.AsType[*adminclient.Error](err)
	return ok && e.Refused()
}

// backUpOnServer lets the server write the backup if it is configured with the destination, so that the
// backup has the server's user, credentials, key and retention. Unless handled is set, the command must
// write the backup itself.
func backUpOnServer(c *command.CLI, cmd *cobra.Command, arg string, o backupFlags) (handled bool, _ error) {
	status, err := command.Fetch(c, cmd, adminclient.GetBackupStatus)
	if err != nil {
		return false, nil //nolint:nilerr // a backup needs neither a quorum nor a token that may read the status
	}
	host, err := os.Hostname()
	if err != nil {
		return true, err
	}
	d, err := findConfigured(status, arg, host, os.Getenv)
	if d == nil {
		return err != nil, err
	}

	if o.every != "" {
		return true, command.UsageError(fmt.Errorf("%s has a schedule in the server's settings: leave out --expect-every", arg))
	}
	if !d.accepts(cmd, o) {
		return d.named, command.UsageError(fmt.Errorf("%s has its settings on the server: give only --new or --verify", arg))
	}

	d.request.New = o.New
	d.request.Verify = o.verify
	d.request.TakeOver = true
	j := newDisplay(c, cmd)
	taken, err := j.request(d.request)
	if !d.named && (isRefused(err) || errors.Is(err, errNoRunner)) {
		return false, nil
	}
	if d.named {
		arg = d.Location
	}
	return true, j.printBackup(arg, taken, err)
}

// request starts a backup on the server, and waits for its result.
func (j *job) request(r adminv2.BackupRequest) (none backup.Taken, _ error) {
	store, err := j.store()
	if err != nil {
		return none, err
	}
	ctx := j.cmd.Context()
	started, err := adminclient.StartBackup(r).Fetch(ctx, store.API)
	if err != nil {
		return none, err
	}

	var shown string
	for patience.Sleep(ctx, jobPollInterval) == nil {
		current, err := fetchJob(ctx, store, started.ID)
		switch {
		case err != nil:
			return none, err
		case current.State == adminv2.BackupJobExpired:
			return none, &command.Error{Code: command.ExitUnreachable, Err: errNoRunner}
		case current.Error != "":
			return none, errors.New(current.Error)
		case current.State == adminv2.BackupJobQueued:
			j.showQueued()
		case current.State == adminv2.BackupJobEnded || current.Output != "":
			taken, waiting, err := autobackup.DecodeOutput(current.Output)
			if err != nil || taken.Backup != nil {
				return taken, err
			}
			if waiting != shown {
				shown = waiting
				j.showWait(waiting)
			}
			j.showProgress(taken.Progress)
		}
	}
	fmt.Fprintln(j.cmd.ErrOrStderr(), "The server continues the backup: see hangar status")
	return none, ctx.Err()
}

func (j *job) showQueued() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.progress.Live() {
		_ = j.progress.Show("Waiting for the server to begin the backup\n") // a closed terminal must not end the run
	}
}

func fetchJob(ctx context.Context, store backup.Store, id string) (adminv2.BackupJob, error) {
	status, err := store.Status(ctx)
	if err != nil {
		return adminv2.BackupJob{}, err
	}
	for _, d := range status.Destinations {
		if d.Plan == nil {
			continue
		}
		if i := slices.IndexFunc(d.Plan.Jobs, func(j adminv2.BackupJob) bool { return j.ID == id }); i >= 0 {
			return d.Plan.Jobs[i], nil
		}
	}
	return adminv2.BackupJob{}, errors.New("the server no longer has the result of this backup: see hangar status")
}
