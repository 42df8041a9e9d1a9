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

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/services/internal/adminclient"
	"hangar.example/hangar.git/services/internal/backup"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/patience"
)

const firstRetry, longestRetry = 5 * time.Second, 30 * time.Minute

// Each attempt reads the indexes. Once failed attempts have downloaded retryDownloadBytes, and
// quickAttempts were made, the next ones are costlyRetry apart.
const (
	retryDownloadBytes = 16 << 20
	quickAttempts      = 3
	costlyRetry        = 6 * time.Hour
)

// Config holds the settings of scheduled backups.
type Config struct {
	To      string        `env:"HANGAR_BACKUP_TO" desc:"Destination of daily backups: an existing directory, or s3://BUCKET/FOLDER with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_ENDPOINT_URL"`
	Keep    time.Duration `env:"HANGAR_BACKUP_KEEP" envDefault:"1y" desc:"How long daily backups are kept, as with hangar backup --keep"`
	Verify  string        `env:"HANGAR_BACKUP_VERIFY" envDefault:"2%" desc:"How much of the destination is read back after each daily backup: a percentage of its files, a size such as 500MB, or 0"`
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
	if _, err := c.budget(); err != nil {
		return fmt.Errorf("HANGAR_BACKUP_VERIFY: %w", err)
	}
	if _, err := backup.OpenRepository(c.To, os.Getenv); err != nil {
		return fmt.Errorf("HANGAR_BACKUP_TO: %w", err)
	}
	return nil
}

func (c *Config) isDirectory() bool { return !strings.HasPrefix(c.To, "s3://") }

func (c *Config) budget() (backup.Budget, error) { return backup.ParseBudget(cmp.Or(c.Verify, "2%")) }

func (c *Config) open() (backup.Repository, error) {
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

	// unsaved is the schedule after the last run, if the store could not save it. Run owns it and failures.
	unsaved  *schedule
	failures failures
}

// failures describes the failed attempts since the last backup.
type failures struct {
	count      int
	downloaded int64
	last       time.Time
}

// pause returns the time that the next attempt must still wait, to limit the provider's bill.
func (f failures) pause(now time.Time) time.Duration {
	if f.count < quickAttempts || f.downloaded < retryDownloadBytes {
		return 0
	}
	return costlyRetry - now.Sub(f.last).Abs()
}

// Run backs up whenever a backup is due, and retries after a failure, until ctx ends.
func (r *Runner) Run(ctx context.Context) error {
	if warning := backup.KeepWarning(r.Keep); warning != "" {
		r.Log.WarnContext(ctx, "HANGAR_BACKUP_KEEP keeps only the last three backups", "reason", warning)
	}

	var next time.Time
	when := work.Schedule{
		Period: 24 * time.Hour, Prompt: true, Retry: firstRetry, MaxRetry: longestRetry, OwnHealth: true,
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
	if r.unsaved != nil && r.unsaved.Revision == s.Revision {
		s = *r.unsaved
	}

	began := r.Now()
	if pause := r.failures.pause(began); pause > 0 {
		return began.Add(pause), work.ErrNotDue
	}
	if due := s.dueFor(r.Self, r.To, began); err != nil || due.After(began) {
		return due, err
	}

	s.Holder = r.Self
	s.Renewed = began
	s.Next = cmp.Or(s.Next, began)
	if err := s.save(ctx, r.API); adminclient.HasStatus(err, http.StatusConflict) {
		return began, nil
	} else if err != nil { // a full store needs its backups too
		r.Log.WarnContext(ctx, "cannot save the backup schedule; backing up nevertheless", "error", err)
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

	err = r.backUp(ctx, s)
	stop()
	renewer.Wait()

	finish := func(s *schedule) {
		if s.Holder == r.Self {
			s.Holder = ""
		}
		if err == nil {
			s.written(r.Self, r.To, began, r.Window.Next(r.Now()))
		}
	}
	r.unsaved = nil
	if err := update(ctx, r.API, finish); err != nil && ctx.Err() == nil {
		r.Log.WarnContext(ctx, "cannot save the backup schedule", "error", err)
		finish(&s)
		r.unsaved = &s
	}
	return began, err
}

// backUp returns an error if no backup was written. The store's backup status gets every outcome.
func (r *Runner) backUp(ctx context.Context, s schedule) error {
	store := backup.Store{API: r.API}
	location := backup.Locate(r.To, os.Getenv)
	repository, err := r.open()
	if err != nil {
		return errors.Join(err, store.Record(ctx, adminv2.BackupReport{
			Result: adminv2.BackupFailed, Destination: r.To, Error: err.Error(),
			BackupDetails: adminv2.BackupDetails{Location: location, Scheduled: true},
		}))
	}

	status, err := adminclient.GetBackupStatus.Fetch(ctx, r.API)
	if err != nil {
		return err
	}

	// A destination that once had a backup, also from the command line, and is empty now is not mounted.
	used := slices.Contains(s.Destinations, r.To) || status.LastComplete != nil && status.LastComplete.Destination == repository.String() ||
		slices.ContainsFunc(status.Destinations, func(d adminv2.BackupDestination) bool { return d.Location == location && d.LastComplete != nil })
	options := backup.Options{Init: !used, Keep: r.Keep, Scheduled: true, Now: r.Now}
	if options.Budget, err = r.budget(); err != nil {
		return err
	}

	taken, err := backup.Take(ctx, store, repository, options)
	if err != nil {
		r.failures = failures{r.failures.count + 1, r.failures.downloaded + backup.Downloaded(repository), r.Now()}
		return err
	}

	r.failures = failures{}
	r.Log.InfoContext(ctx, "scheduled backup written", "number", taken.Backup.Number, "verified", taken.FilesVerified)
	for _, g := range taken.Ledger {
		if g.Status != ledger.Done {
			r.Log.WarnContext(ctx, "the scheduled backup needs attention", "count", g.Count, "reason", g.Reason, "example", cmp.Or(g.Items...).String())
		}
	}
	return nil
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
