package autobackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/backup"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

const firstRetry, longestRetry = 5 * time.Second, 30 * time.Minute

// Each attempt reads the indexes. Once failed attempts have downloaded retryDownloadBytes, and
// quickAttempts were made, the next ones are costlyRetry apart.
const (
	retryDownloadBytes = 16 << 20
	quickAttempts      = 3
	costlyRetry        = 6 * time.Hour
)

// failures describes the failed attempts since the last backup.
type failures struct {
	count      int
	downloaded int64
	last       time.Time
}

// pause returns the time that the next scheduled attempt must still wait.
func (f failures) pause(now time.Time) time.Duration {
	if f.count == 0 {
		return 0
	}
	delay := min(firstRetry<<min(f.count-1, 16), longestRetry)
	if f.count >= quickAttempts && f.downloaded >= retryDownloadBytes {
		delay = costlyRetry
	}
	return max(0, delay-now.Sub(f.last))
}

// worker runs the backups of one destination, one at a time.
type worker struct {
	destination
	api *adminclient.Client
	log *slog.Logger

	mu        sync.Mutex // guards the fields below
	state     adminv2.BackupActivity
	requested bool
	waiting   string
	failures  failures
}

func (w *worker) activity() adminv2.BackupActivity {
	w.mu.Lock()
	defer w.mu.Unlock()

	a := w.state
	a.BackupSettings = w.settings()
	a.Paused = w.failures.pause(simtime.Now()) > 0
	return a
}

// pollWithin returns how soon the worker needs the next poll.
func (w *worker) pollWithin() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.state.Running && w.requested {
		return progressInterval
	}
	if pause := w.failures.pause(simtime.Now()); pause > 0 {
		return pause + time.Second
	}
	return pollInterval
}

// clearResult drops the result of a run, once the store has it.
func (w *worker) clearResult() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.state = adminv2.BackupActivity{}
}

// begin marks the worker as running, and reports whether it was idle.
func (w *worker) begin(order adminv2.BackupOrder) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.state.Running {
		return false
	}
	w.state = adminv2.BackupActivity{Running: true}
	w.waiting = ""
	w.requested = order.Request != nil
	return true
}

func (w *worker) setProgress(p backup.Progress) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.state.Output = encodeOutput(backup.Taken{Progress: p}, w.waiting)
}

// setWaiting records why a request to the destination is retried, and logs the first reason of a run.
func (w *worker) setWaiting(message string) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.waiting == "" {
		w.log.Warn("the backup waits for its destination", "reason", message)
	}
	w.waiting = message
}

// run writes a backup, and leaves the result for the next poll.
func (w *worker) run(ctx context.Context, order adminv2.BackupOrder) {
	began := simtime.Now()
	taken, downloaded, err := w.backUp(ctx, order)
	ended := simtime.Now()
	next := w.next(order.Time.Add(ended.Sub(began)))
	w.logResult(ctx, taken, err)

	w.mu.Lock()
	defer w.mu.Unlock()
	w.state = adminv2.BackupActivity{Ended: true, Next: next}
	if err != nil {
		w.state.Error = fmt.Sprintf("%.1000s", err)
		w.failures = failures{w.failures.count + 1, w.failures.downloaded + downloaded, ended}
		return
	}
	w.state.Output = encodeOutput(taken, "")
	w.failures = failures{}
}

// backUp returns an error if no backup was written. The store's backup status gets every outcome.
func (w *worker) backUp(ctx context.Context, order adminv2.BackupOrder) (taken backup.Taken, downloaded int64, err error) {
	store := backup.Store{API: w.api}
	used := order.Initialized
	repository, err := w.open()
	if err == nil && !used {
		used, err = w.hadBackup(ctx, repository)
	}
	if err != nil {
		return taken, 0, errors.Join(err, store.Record(ctx, adminv2.BackupReport{
			Result: adminv2.BackupFailed, Destination: w.to, Error: err.Error(),
			BackupDetails: adminv2.BackupDetails{Location: w.location(), Scheduled: true},
		}))
	}

	// A destination that once had a backup and is empty now is not mounted.
	options := backup.Options{Init: !used, Keep: w.keep, Budget: w.budget, Scheduled: true}
	if r := order.Request; r != nil {
		options.New = r.New
		options.TakeOver = r.TakeOver
		options.Progress = w.setProgress
		options.Budget = backup.Budget{}
		if r.Verify {
			options.Verify = backup.Everything
		}
	}

	backup.OnWait(repository, w.setWaiting)
	taken, err = backup.Take(ctx, store, repository, options)
	return taken, backup.Downloaded(repository), err
}

// hadBackup reports whether the command line or an earlier release has backed up to the destination.
func (w *worker) hadBackup(ctx context.Context, repository backup.Repository) (bool, error) {
	status, err := adminclient.GetBackupStatus.Fetch(ctx, w.api)
	if err != nil {
		return false, err
	}
	if slices.ContainsFunc(status.Destinations, func(d adminv2.BackupDestination) bool {
		return d.Worked && (d.Location == w.location() || d.Last != nil && d.Last.Location == "" && d.Last.Destination == repository.String())
	}) {
		return true, nil
	}

	schedule, err := adminclient.GetBackupSchedule.Fetch(ctx, w.api)
	return w.name == "" && slices.Contains(schedule.Destinations, w.to), err
}

func (w *worker) logResult(ctx context.Context, taken backup.Taken, err error) {
	if err != nil {
		if ctx.Err() == nil {
			w.log.WarnContext(ctx, "the scheduled backup has failed, and will be retried", "error", err)
		}
		return
	}

	w.log.InfoContext(ctx, "scheduled backup written", "number", taken.Backup.Number, "verified", taken.FilesVerified)
	for _, g := range taken.Ledger {
		if g.Status != ledger.Done {
			w.log.WarnContext(ctx, "the scheduled backup needs attention", "count", g.Count, "reason", g.Reason, "example", cmp.Or(g.Items...).String())
		}
	}
}
