// Package autobackup runs the daily backup of HANGAR_BACKUP_TO. The processes with that setting agree
// on one of them through a schedule in the store. They do not use package lease, whose holder changes
// at every restart, because the destination may be a disk of one machine. If two runs overlap
// nevertheless, the repository's lock stops one.
package autobackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/services/internal/adminclient"
	"hangar.example/hangar.git/services/internal/backup"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/patience"
)

const firstRetry, longestRetry = 5 * time.Second, 30 * time.Minute

// Config holds the settings of scheduled backups.
type Config struct {
	To      string        `env:"HANGAR_BACKUP_TO" desc:"Destination of daily backups: an existing directory, or s3://BUCKET/FOLDER with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_ENDPOINT_URL"`
	Keep    time.Duration `env:"HANGAR_BACKUP_KEEP" envDefault:"1y" desc:"How long daily backups are kept, as with hangar backup --keep"`
	KeyFile string        `env:"HANGAR_BACKUP_KEY_FILE" desc:"File with the key that encrypts daily backups, from hangar seal key new"`
}

// Validate checks the settings, but not the destination: a missing disk must not stop the server.
func (c *Config) Validate() error {
	switch {
	case c.To == "":
		return nil
	case c.Keep <= 0:
		return errors.New("HANGAR_BACKUP_KEEP must be a duration such as 30d or 1y")
	case c.isDirectory() && strings.Contains(c.To, "://"):
		return errors.New("HANGAR_BACKUP_TO must be a directory or s3://BUCKET/FOLDER")
	}
	if _, err := backup.OpenRepository(c.To, os.Getenv); err != nil {
		return fmt.Errorf("HANGAR_BACKUP_TO: %w", err)
	}
	return nil
}

func (c *Config) isDirectory() bool { return !strings.HasPrefix(c.To, "s3://") }

// open never creates a directory, which could end up on the disk below a mount point.
func (c *Config) open() (backup.Repository, error) {
	if c.isDirectory() {
		if _, err := os.Stat(c.To); err != nil {
			return nil, fmt.Errorf("%w: mount the disk of HANGAR_BACKUP_TO; before the first backup, create the directory on it", err)
		}
	}
	repository, err := backup.OpenRepository(c.To, os.Getenv)
	if err != nil || c.KeyFile == "" {
		return repository, err
	}
	return backup.Encrypt(repository, c.KeyFile)
}

// Runner is one process that can run the backup.
type Runner struct {
	Config
	// Self identifies the process, also after a restart.
	Self   string
	API    *adminclient.Client
	Window work.Window
	Log    *slog.Logger
	Now    func() time.Time
	// Jobs registers the periodic jobs. It may be nil.
	Jobs *work.Set
}

// Run backs up whenever a backup is due, and retries after a failure, until ctx ends.
func (r *Runner) Run(ctx context.Context) error {
	var next time.Time
	when := work.Schedule{
		Period: 24 * time.Hour, Prompt: true, Retry: firstRetry, MaxRetry: longestRetry,
		Pause: func(time.Duration) time.Duration { return next.Sub(r.Now()) },
		Wait:  r.sleepByWallClock,
	}
	return r.Jobs.Repeat(ctx, "backup", when, func(ctx context.Context) (err error) {
		next, err = r.step(ctx)
		if err != nil && ctx.Err() == nil {
			r.Log.WarnContext(ctx, "the scheduled backup has failed, and will be retried", "error", err)
		}
		return err
	})
}

// sleepByWallClock polls the wall clock, because timers stop while the machine is suspended. The
// wait only ever shrinks, in case the clock is set back.
func (r *Runner) sleepByWallClock(ctx context.Context, wait time.Duration) {
	end := r.Now().Add(wait).Round(0)
	for wait > 0 && patience.Sleep(ctx, min(wait, renewInterval)) == nil {
		wait = min(wait-renewInterval, end.Sub(r.Now()))
	}
}

// step backs up if it is this process's turn, and returns the time of the next step.
func (r *Runner) step(ctx context.Context) (time.Time, error) {
	s, err := load(ctx, r.API)
	began := r.Now()
	if due := s.dueFor(r.Self, r.To, began); err != nil || due.After(began) {
		return due, err
	}

	s.Holder = r.Self
	s.Renewed = began
	s.Next = cmp.Or(s.Next, began)
	if err := s.save(ctx, r.API); adminclient.HasStatus(err, http.StatusConflict) {
		return began, nil
	} else if err != nil {
		return began, err
	}

	renewing, stop := context.WithCancel(ctx)
	var renewer sync.WaitGroup
	renewer.Go(func() {
		for patience.Sleep(renewing, renewInterval) == nil {
			if err := update(ctx, r.API, func(s *schedule) { s.Renewed = r.Now() }); err != nil {
				r.Log.WarnContext(ctx, "cannot renew the claim on the scheduled backup", "error", err)
			}
		}
	})

	err = r.backUp(ctx, s, began)
	stop()
	renewer.Wait()
	return began, errors.Join(err, update(ctx, r.API, func(s *schedule) {
		if s.Holder == r.Self {
			s.Holder = ""
		}
		if err == nil {
			s.written(r.Self, r.To, began, r.Window.Next(r.Now()))
		}
	}))
}

// backUp returns an error if no backup was written. The store's backup status gets every outcome.
func (r *Runner) backUp(ctx context.Context, s schedule, began time.Time) error {
	repository, err := r.open()
	if err != nil {
		report := adminv2.BackupReport{Result: adminv2.BackupFailed, Destination: r.To, Error: err.Error()}
		return errors.Join(err, adminclient.RecordBackup(report).Send(ctx, r.API))
	}

	status, err := adminclient.GetBackupStatus.Fetch(ctx, r.API)
	if err != nil {
		return err
	}

	// A destination that once had a backup, also from the command line, and is empty now is not mounted.
	used := slices.Contains(s.Destinations, r.To) || status.LastComplete != nil && status.LastComplete.Destination == repository.String()
	options := backup.Options{Init: !used, Keep: r.Keep, Verify: s.share(began)}
	taken, err := backup.Take(ctx, backup.Store{API: r.API}, repository, options)
	if err == nil {
		r.Log.InfoContext(ctx, "scheduled backup written", "number", taken.Backup.Number, "failures", taken.Ledger.Err())
	}
	return err
}

func load(ctx context.Context, api *adminclient.Client) (schedule, error) {
	s, err := adminclient.GetBackupSchedule.Fetch(ctx, api)
	return schedule(s), err
}

func (s *schedule) save(ctx context.Context, api *adminclient.Client) error {
	saved, err := adminclient.UpdateBackupSchedule(adminv2.BackupSchedule(*s)).Fetch(ctx, api)
	if err == nil {
		*s = schedule(saved)
	}
	return err
}

func update(ctx context.Context, api *adminclient.Client, change func(*schedule)) error {
	s, err := load(ctx, api)
	if err != nil {
		return err
	}
	change(&s)
	return s.save(ctx, api)
}
