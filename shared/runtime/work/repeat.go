package work

import (
	"cmp"
	"context"
	"errors"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/simtime"
)

// Schedule says when a periodic job runs.
type Schedule struct {
	// Period is the longest regular pause between two runs; 0 if the job runs only on demand.
	Period time.Duration
	// Prompt makes the first run begin at once instead of after a pause.
	Prompt bool
	// Poll replaces Period as the pause of a job that decides by itself whether it is due. See ErrNotDue.
	Poll time.Duration
	// Retry, unless 0, is the pause after a failure. It doubles with further failures, up to MaxRetry.
	Retry, MaxRetry time.Duration
	// Pause, unless nil, replaces Period and Poll as the pause. It gets the duration of the last run.
	Pause func(took time.Duration) time.Duration
	// Wake ends a pause early. It may be nil.
	Wake <-chan struct{}
	// Wait, unless nil, spends each pause, for a job that Wake does not suffice for.
	Wait func(ctx context.Context, pause time.Duration)
	// OwnHealth marks a job that reports its failures and stalls as problems of their own. It is never
	// reported as stuck or overdue in addition.
	OwnHealth bool
}

// ErrNotDue is the result of a run that has neither failed nor completed the job.
var ErrNotDue = errors.New("the job is not due")

// fatalError carries the error of Fatal.
type fatalError struct{ error }

// Fatal marks the error of a run as one that ends Repeat.
func Fatal(err error) error { return fatalError{err} }

// Repeat registers a housekeeping job, and runs it until ctx ends or a run returns a Fatal error.
// Other errors are counted and logged at debug level. Unlike a Worker, the job has no variables and
// is absent from Workers. A nil Set runs the job without registering it.
func (s *Set) Repeat(ctx context.Context, name string, when Schedule, run func(context.Context) error) error {
	j := newJob(name)
	if s == nil {
		return j.repeat(ctx, when, run)
	}

	defer s.register(j)()
	return j.repeat(ctx, when, func(ctx context.Context) error {
		err := run(ctx)
		if err != nil && !errors.Is(err, ErrNotDue) && ctx.Err() == nil {
			s.log.DebugContext(ctx, "a periodic job has failed", "job", name, "error", err)
		}
		return err
	})
}

// Repeat is Set.Repeat for the job of a worker. The job reports the worker's state and errors by
// itself, or through Reporting.
func (w *Worker) Repeat(ctx context.Context, when Schedule, run func(context.Context) error) error {
	return w.job.repeat(ctx, when, func(ctx context.Context) error {
		w.awaitRelease(ctx)
		return w.hold.guard(ctx, run)
	})
}

// Reporting wraps a job so that the worker is busy during each run, and shows its result.
func (w *Worker) Reporting(run func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		w.Busy()
		defer w.Idle()

		err := run(ctx)
		if ctx.Err() == nil && !errors.Is(err, ErrNotDue) {
			w.Result(err)
		}
		return err
	}
}

// repeat is the loop of every periodic job that is not a Task.
func (j *job) repeat(ctx context.Context, when Schedule, run func(context.Context) error) error {
	j.update(func(s *JobStatus) { s.Period = when.Period })
	defer j.clearBacklog()

	if !when.Prompt {
		when.wait(ctx, simtime.Now(), 0, 0)
	}

	for ctx.Err() == nil {
		began := time.Now()
		j.update(func(s *JobStatus) { s.RunningSince = simtime.Now() })
		if !when.OwnHealth {
			j.beginAttempt(0)
		}

		err := run(ctx)
		if fatal, ok := errors.AsType[fatalError](err); ok {
			return fatal.error
		}

		ended := simtime.Now()
		j.finishRun(err)
		when.wait(ctx, ended, time.Since(began), j.snapshot().Failures)
	}
	return nil
}

// wait spends the pause after a run.
func (s Schedule) wait(ctx context.Context, ended time.Time, took time.Duration, failures int) {
	pause := cmp.Or(s.Poll, s.Period)
	switch {
	case failures > 0 && s.Retry > 0:
		pause = patience.BackoffDelay(s.Retry, max(s.Retry, s.MaxRetry), failures-1)
	case s.Pause != nil:
		pause = s.Pause(took)
	}
	if failures == 0 {
		pause = coalesce(time.Now(), pause, cmp.Or(s.Poll, s.Period))
	}

	ctx, cancel := simtime.Interrupt(ctx, ended.Add(pause))
	defer cancel()

	if s.Wait != nil {
		s.Wait(ctx, pause)
		return
	}
	patience.Doze(ctx, pause, s.Wake)
}

// Waking an idle process costs more than most checks do, so frequent jobs wake together.
const (
	// coalesceGrid is the distance between the moments at which they wake.
	coalesceGrid = time.Second
	// maxCoalesced is the longest period of such a job.
	maxCoalesced = 5 * time.Second
)

// coalesce shortens a pause by up to a tenth, toward the grid. A job reaches the grid within ten runs,
// and then keeps its period. It never runs later than it would have.
func coalesce(now time.Time, pause, period time.Duration) time.Duration {
	grid := min(period, coalesceGrid)
	if pause <= 0 || period < coalesceGrid/2 || period > maxCoalesced || period%grid != 0 {
		return pause
	}

	end := now.Add(pause)
	return pause - min(end.Sub(end.Truncate(grid)), pause/10)
}
