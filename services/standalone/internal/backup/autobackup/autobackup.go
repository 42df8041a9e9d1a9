// Package autobackup writes the backups of the destinations that a process is configured with. The
// process polls the admin service, which decides by the store's guarded clock when a backup is due, and
// which process writes it. If two runs overlap nevertheless, the repository's lock stops one.
package autobackup

import (
	"context"
	"log/slog"
	"os"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	// pollInterval is how soon a process notices a due backup, or a request to another admin process.
	pollInterval = 15 * time.Second
	// progressInterval replaces it during a requested backup, whose progress somebody watches.
	progressInterval = 2 * time.Second
	// registerTimeout bounds the delay of a start without a quorum.
	registerTimeout = 5 * time.Second
)

// Runner is one process that writes backups.
type Runner struct {
	Config
	// Self identifies the process, also after a restart.
	Self   string
	API    *adminclient.Client
	Window work.Window
	Log    *slog.Logger
	// Wake has a capacity of 1, and causes a poll. It may be nil.
	Wake chan struct{}
	// Jobs registers the periodic jobs. It may be nil.
	Jobs *work.Set

	workers []*worker
	running sync.WaitGroup
}

// Register enters the destinations into the store without beginning a backup, so that commands know them
// as soon as the server is ready. It is optional, because Run does so too.
func (r *Runner) Register(ctx context.Context) error {
	all, err := r.destinations(r.Window)
	if err != nil || len(all) == 0 {
		return err
	}
	in := adminv2.BackupPoll{Process: r.Self}
	if in.Host, err = os.Hostname(); err != nil {
		return err
	}
	for _, d := range all {
		in.Destinations = append(in.Destinations, adminv2.BackupActivity{BackupSettings: d.settings(), Paused: true})
	}

	ctx, cancel := context.WithTimeout(ctx, registerTimeout)
	defer cancel()
	return adminclient.PollBackups(in).Send(ctx, r.API) // the next poll repeats any order
}

// Run writes backups until ctx ends. Destinations are independent, so one that hangs delays no other.
func (r *Runner) Run(ctx context.Context) error {
	if err := r.prepare(); err != nil {
		return err
	}
	if len(r.workers) == 0 {
		r.withdraw(ctx)
		<-ctx.Done()
		return nil
	}

	defer r.running.Wait()
	var pause time.Duration
	var failing bool
	when := work.Schedule{
		Period: day, Prompt: true, Retry: time.Second, MaxRetry: pollInterval, OwnHealth: true, Wake: r.Wake,
		Pause: func(time.Duration) time.Duration { return pause },
	}
	return r.Jobs.Repeat(ctx, "backup", when, func(ctx context.Context) (err error) {
		pause, err = r.poll(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			r.Log.WarnContext(ctx, "cannot ask the store whether a backup is due, and will retry", "error", err)
		}
		failing = err != nil
		return err
	})
}

func (r *Runner) prepare() error {
	all, err := r.destinations(r.Window)
	if err != nil {
		return err
	}

	if r.Wake == nil {
		r.Wake = make(chan struct{}, 1)
	}

	for _, d := range all {
		r.workers = append(r.workers, &worker{destination: d, api: r.API, log: r.Log.With("destination", d.location())})
	}
	return nil
}

// withdraw tells the store that this process has no destinations, in case it had some before.
func (r *Runner) withdraw(ctx context.Context) {
	retry := patience.Retry{Delay: firstRetry, MaxDelay: longestRetry, Within: day, If: adminclient.IsUnreachable}
	err := retry.Do(ctx, func() error {
		_, err := r.poll(ctx)
		return err
	})
	if err != nil && ctx.Err() == nil {
		r.Log.InfoContext(ctx, "cannot update the list of backup destinations", "error", err)
	}
}

// poll reports the state of each destination, begins the backups that the store orders, and returns
// the pause before the next poll.
func (r *Runner) poll(ctx context.Context) (pause time.Duration, err error) {
	in := adminv2.BackupPoll{Process: r.Self}
	if in.Host, err = os.Hostname(); err != nil {
		return 0, err
	}
	for _, w := range r.workers {
		in.Destinations = append(in.Destinations, w.activity())
	}

	asked := simtime.Now()
	orders, err := adminclient.PollBackups(in).Fetch(ctx, r.API)
	if err != nil {
		return 0, err
	}

	pause = pollInterval
	for i, w := range r.workers {
		if in.Destinations[i].Ended {
			w.clearResult()
			pause = 0 // a request may be waiting
		}
		for _, order := range orders {
			if order.Location == w.location() && w.begin(order) {
				r.running.Go(func() {
					w.run(ctx, order)
					patience.Wake(r.Wake)
				})
			}
		}
		pause = min(pause, w.pollWithin())
	}
	return max(0, pause-simtime.Since(asked)), nil
}
