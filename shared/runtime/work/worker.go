package work

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"strconv"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
)

// maxRest bounds one rest.
const maxRest = time.Minute

// WorkerOptions say what a worker is.
type WorkerOptions struct {
	// Name is lower case with hyphens, unique in the Set: "resync".
	Name string
	// Tranquility is how much it rests at first, see ParseTranquility. With one
	// the Set has a variable NAME-tranquility; empty: it is not slowed.
	Tranquility string
	// Queue counts what waits for it; nil for a worker without a queue.
	Queue func() int64
	// Failures counts what is kept in a queue of failures; nil without one.
	Failures func() int64
	// Notes are lines for people; nil is none.
	Notes func() []string

	task *Task // nil for other workers
}

// Worker is one piece of background work. The work itself reports through it:
//
//	w.Go(g, func(ctx context.Context) error {
//		return w.Repeat(ctx, Schedule{Period: time.Minute}, w.Reporting(run))
//	})
//
// Safe for concurrent use, also by several goroutines of the same work.
type Worker struct {
	opts    WorkerOptions
	set     *Set
	id      uint64
	results Results
	job     *job
	hold    Hold
	created time.Time

	mu          sync.Mutex
	state       nodeapi.WorkerState // guarded by mu: Busy, Idle or Done
	resting     int                 // guarded by mu: goroutines that rest
	rest        time.Duration       // guarded by mu: the last of them
	since       time.Time           // guarded by mu: when the worker began or ceased to work
	busy, quiet time.Duration       // guarded by mu: worked and rested until since
	progress    string              // guarded by mu
	tranquility Tranquility         // guarded by mu
	changed     chan struct{}       // guarded by mu; closed when tranquility changes
}

// Go runs the work as a part of g. Returning nil is the end of the work, and
// returning an error that of the group.
func (w *Worker) Go(g *lifecycle.Group, run func(ctx context.Context) error) {
	g.Go(w.opts.Name, func(ctx context.Context) error {
		defer w.become(nodeapi.Done)
		return run(ctx)
	})
}

// Every runs do once each period, first after one, until ctx ends. Its errors
// are noted: the next time tries again.
func (w *Worker) Every(ctx context.Context, period time.Duration, do func(ctx context.Context) error) error {
	return w.Patiently(ctx, period, period, do)
}

// Patiently is Every for what may fail for long: with each error in a row it waits
// twice as long, up to longest.
func (w *Worker) Patiently(ctx context.Context, period, longest time.Duration, do func(ctx context.Context) error) error {
	period = max(period, time.Millisecond)
	when := Schedule{Period: period, Pause: func(took time.Duration) time.Duration { return period - took }}
	if longest > period {
		when.Retry, when.MaxRetry = min(2*period, longest), longest
	}
	return w.Repeat(ctx, when, w.Reporting(do))
}

// Busy says that there is work at hand.
func (w *Worker) Busy() { w.become(nodeapi.Busy) }

// Idle says that there is none.
func (w *Worker) Idle() { w.become(nodeapi.Idle) }

// Result notes how a piece of work ended. An error is counted and logged; nil
// ends a row of errors. Peers that are still starting are not worth a warning.
func (w *Worker) Result(err error) {
	w.results.Note(time.Now(), err)
	if err == nil {
		w.job.recordProgress()
	}
	if err != nil && (!fault.Is(err, fault.Unavailable) || time.Since(w.created) > 10*time.Second) {
		w.set.log.Warn("background work failed", slog.String("work", w.opts.Name), slog.Any("error", err))
	}
}

// Progress says how far the work has come, for people: "12.3 %".
func (w *Worker) Progress(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.progress = fmt.Sprintf(format, args...)
}

// Rest waits for as long as the worker's tranquility wants after work that
// took so long, a minute at most. It heeds a change of the tranquility. The
// error is that of ctx, when it ended.
func (w *Worker) Rest(ctx context.Context, took time.Duration) error {
	w.job.recordProgress()
	began := time.Now()
	for {
		w.mu.Lock()
		t, changed := w.tranquility, w.changed
		w.mu.Unlock()
		rest := min(time.Duration(w.set.foreground.ratio(t)*float64(took)), maxRest)
		left := simtime.Shorten(rest) - time.Since(began)
		if left <= 0 || ctx.Err() != nil {
			return ctx.Err()
		}
		w.rested(rest, 1)
		patience.Doze(ctx, left, changed)
		w.rested(rest, -1)
	}
}

// rested counts a goroutine that rests in or out.
func (w *Worker) rested(rest time.Duration, by int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.account(func() { w.resting += by })
	w.rest = rest
}

func (w *Worker) become(s nodeapi.WorkerState) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.account(func() { w.state = s })
}

// account changes the state, and adds the time since the last change to what the
// worker did meanwhile. The caller holds mu.
func (w *Worker) account(change func()) {
	before, now := w.now(), time.Now()
	switch before {
	case nodeapi.Busy:
		w.busy += now.Sub(w.since)
	case nodeapi.Throttled:
		w.quiet += now.Sub(w.since)
	}
	change()
	w.since = now
	if after := w.now(); w.opts.Tranquility != "" && (before == nodeapi.Busy) != (after == nodeapi.Busy) {
		w.set.foreground.working(after == nodeapi.Busy)
	}
}

// now is the state that operators see. The caller holds mu.
func (w *Worker) now() nodeapi.WorkerState {
	if w.state == nodeapi.Busy && w.resting > 0 {
		return nodeapi.Throttled
	}
	return w.state
}

// Status describes the worker at present.
func (w *Worker) Status() nodeapi.Worker {
	s := nodeapi.Worker{ID: w.id, Name: w.opts.Name}
	if w.opts.Queue != nil {
		s.QueueLength = new(w.opts.Queue())
	}
	if w.opts.Failures != nil {
		s.PersistentErrors = new(w.opts.Failures())
	}
	if w.opts.Notes != nil {
		s.Notes = w.opts.Notes()
	}
	if err := w.hold.reason(); err != nil {
		s.Notes = append(s.Notes, err.Error())
	}
	ordered := false
	if w.opts.task != nil {
		s.NextRun = w.opts.task.nextRun()
		ordered = w.opts.task.hasOrderedRun()
	}
	job := w.jobStatus()
	s.Period, s.LastProgress, s.LastCompleted = job.Period, job.LastProgress, job.LastCompleted
	w.results.Describe(&s)
	w.mu.Lock()
	defer w.mu.Unlock()
	s.State, s.Progress = w.now(), w.progress
	if ordered && s.State == nodeapi.Idle && s.ConsecutiveErrors == 0 {
		s.State = nodeapi.Busy // before the first step, a client would mistake Idle for the end of the run
	}
	if s.State == nodeapi.Throttled {
		s.Rest = w.rest
	}
	if w.opts.Tranquility != "" {
		ratio := w.set.foreground.ratio(w.tranquility)
		s.Tranquility = new(int(math.Round(ratio)))
		if w.tranquility == Adaptive {
			s.Notes = append(s.Notes, "tranquility adaptive, at present "+strconv.FormatFloat(ratio, 'f', 1, 64))
		}
	}
	return s
}

// ratio is how many times as long as it works the worker rests at present.
func (w *Worker) ratio() float64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.set.foreground.ratio(w.tranquility)
}

// times are how long the worker has worked and rested so far.
func (w *Worker) times() (busy, rested time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.account(func() {})
	return w.busy, w.quiet
}

func (w *Worker) tranquilityText() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.tranquility.String()
}

func (w *Worker) setTranquility(value string) error {
	t, err := ParseTranquility(value)
	if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.tranquility = t
	close(w.changed)
	w.changed = make(chan struct{})
	return nil
}
