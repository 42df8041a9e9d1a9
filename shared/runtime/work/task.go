package work

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/shared/domain/fault"
)

const (
	// keepEvery is how often it is saved how far a run has come.
	keepEvery = 10 * time.Second
	// pauseFor ends a pause that nobody ends.
	pauseFor = 24 * time.Hour
	// look bounds a wait by the wall clock, which may be set meanwhile.
	look = time.Hour
	// The wait after a step that failed: doubled each time, up to a bound.
	minRetry, maxRetry = time.Second, time.Minute
)

// TaskOptions say what a task is.
type TaskOptions struct {
	WorkerOptions
	// Step does a piece of a run: best one of less than a second, after which
	// the task rests. cursor is that of the step before, nil at the beginning. A
	// step that fails, or whose end was not saved before a crash, is done again.
	// Its ctx ends when the run is cancelled.
	Step func(ctx context.Context, cursor []byte) (Step, error)
	// Interval at first of a task that also begins by itself; the first run is so
	// long after the task was first there. With one the Set has the variables
	// NAME-interval, NAME-last-completed and NAME-next-run. Off: there are none,
	// and runs begin by order only.
	Interval Interval
	// Prompt makes the first run by itself begin at once.
	Prompt bool
	// Postpone, unless nil, returns how much longer the task must wait before it starts or resumes a
	// run by itself. Start and Resume are not delayed.
	Postpone func() time.Duration
}

// Step is how far a run has come.
type Step struct {
	// Cursor is whatever the next step needs to go on. That of the last step is
	// kept as well.
	Cursor []byte
	// Progress is for people: "12.3 %".
	Progress string
	// Done says that nothing is left.
	Done bool
}

// Task is work with a beginning and an end. A run goes on after a restart, paused
// or not. Safe for concurrent use.
type Task struct {
	*Worker
	opts TaskOptions

	mu       sync.Mutex
	kept     keptTask           // guarded by mu
	interval Interval           // guarded by mu
	saved    time.Time          // guarded by mu: when the file last had all of kept
	ordered  bool               // guarded by mu: an operator has started or resumed the current run
	run      uint64             // guarded by mu: counts runs begun and cancelled
	stop     context.CancelFunc // guarded by mu: ends the step under way; nil without
	wake     chan struct{}      // guarded by mu: closed by the next order
}

// Task adds a task. Errors as with Worker.
func (s *Set) Task(o TaskOptions) (*Task, error) {
	t := &Task{opts: o, kept: s.memory.task(o.Name), interval: o.Interval, wake: make(chan struct{})}
	more := o.Notes
	o.Notes = func() []string {
		notes := t.notes()
		if more != nil {
			notes = append(notes, more()...)
		}
		return notes
	}
	o.task = t
	var err error
	if t.Worker, err = s.Worker(o.WorkerOptions); err != nil {
		return nil, err
	}
	if t.kept.Progress != "" {
		t.Progress("%s", t.kept.Progress)
	}
	s.mu.Lock()
	s.tasks = append(s.tasks, t)
	s.mu.Unlock()
	if o.Interval == Off {
		return t, nil
	}
	for _, v := range []Variable{
		{Name: o.Name + "-interval", Get: t.intervalText, Set: t.setInterval},
		{Name: o.Name + "-last-completed", Get: func() string { return clock(t.now().Ended) }},
		{Name: o.Name + "-next-run", Get: func() string { return clock(t.next()) }},
	} {
		if err := s.Variable(v); err != nil {
			return nil, err
		}
	}
	return t, nil
}

func (t *Task) intervalText() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.interval.String()
}

// setInterval heeds a shorter interval at once, a longer one after the next run.
func (t *Task) setInterval(value string) error {
	i, err := ParseInterval(value)
	if err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.interval = i
	t.notify()
	return nil
}

// notify wakes whoever waits for an order. The caller holds mu.
func (t *Task) notify() {
	close(t.wake)
	t.wake = make(chan struct{})
}

// clock is a time for people.
func clock(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return t.UTC().Format(time.RFC3339)
}

func (t *Task) now() keptTask {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.kept
}

// Cursor is how far the run under way has come, or the last one came.
func (t *Task) Cursor() []byte { return t.now().Cursor }

// Running reports whether a run is under way, paused or not.
func (t *Task) Running() bool { return t.now().Running }

// hasOrderedRun reports whether a run that an operator has started is neither finished nor paused.
func (t *Task) hasOrderedRun() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.ordered && t.kept.PausedUntil.IsZero()
}

// nextRun is when a run begins by itself, zero while one is under way.
func (t *Task) nextRun() time.Time {
	k := t.now()
	if k.Running {
		return time.Time{}
	}
	return t.next()
}

// next is when the next run begins by itself.
func (t *Task) next() time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.begins()
}

// begins is next while mu is held: in the window if the task comes daily or less often, but
// for a first run that is to begin at once.
func (t *Task) begins() time.Time {
	if t.interval < Daily || t.opts.Prompt && t.kept.Begun.IsZero() {
		return t.kept.Next
	}
	return t.set.Window().align(t.kept.Next)
}

// look has the task see again when its next run begins.
func (t *Task) look() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.notify()
}

func (t *Task) notes() (notes []string) {
	k := t.now()
	if k.Running {
		notes = append(notes, "begun "+clock(k.Begun))
	}
	if !k.PausedUntil.IsZero() {
		notes = append(notes, "paused until "+clock(k.PausedUntil))
	}
	if !k.Ended.IsZero() {
		notes = append(notes, "last completed "+clock(k.Ended))
	}
	switch {
	case k.Running || t.opts.Interval == Off:
	case !k.Next.IsZero():
		notes = append(notes, "next run "+clock(t.next()))
	default:
		notes = append(notes, "next run only on request")
	}
	return notes
}

// Start begins a run; that is durable when it returns nil. Errors: Conflict (one
// is under way or paused), StorageFull, the reason of the Hold.
func (t *Task) Start() error {
	if err := t.hold.reason(); err != nil {
		return err
	}
	return t.order(func(k *keptTask) error {
		if k.Running && t.postponed() == 0 {
			return fault.New(fault.Conflict, "%s is under way", t.opts.Name)
		}
		t.begin(k)
		return nil
	})
}

// Pause makes the run under way rest until Resume, or for a day. Errors as with
// Start: Conflict when none is under way.
func (t *Task) Pause() error {
	return t.order(func(k *keptTask) error {
		if !k.Running {
			return fault.New(fault.Conflict, "%s is not under way", t.opts.Name)
		}
		k.PausedUntil = simtime.Now().Add(pauseFor)
		return nil
	})
}

// Resume goes on with a paused run. Errors as with Start: Conflict when none is
// paused.
func (t *Task) Resume() error {
	return t.order(func(k *keptTask) error {
		if k.PausedUntil.IsZero() {
			return fault.New(fault.Conflict, "%s is not paused", t.opts.Name)
		}
		k.PausedUntil = time.Time{}
		return nil
	})
}

// Cancel ends the run under way, paused or not. Errors as with Start: Conflict
// when none is under way.
func (t *Task) Cancel() error {
	return t.order(func(k *keptTask) error {
		if !k.Running {
			return fault.New(fault.Conflict, "%s is not under way", t.opts.Name)
		}
		k.Running, k.PausedUntil = false, time.Time{}
		t.schedule(k)
		t.abandon()
		return nil
	})
}

// order carries an order out: all of it, durably, or nothing.
func (t *Task) order(change func(*keptTask) error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	k := t.kept
	if err := change(&k); err != nil {
		return err
	}
	if err := t.set.memory.setTask(t.opts.Name, k); err != nil {
		return err
	}
	t.kept, t.saved = k, simtime.Now()
	t.ordered = k.Running
	t.notify()
	return nil
}

// begin makes k a run that begins now. The caller holds mu.
func (t *Task) begin(k *keptTask) {
	k.Running, k.PausedUntil, k.Cursor, k.Progress, k.Begun = true, time.Time{}, nil, "", simtime.Now()
	k.Spent = 0
	t.job.clearBacklog()
	t.Progress("")
	t.abandon()
}

// abandon makes the step under way one of a run that is over. The caller holds mu.
func (t *Task) abandon() {
	t.run++
	if t.stop != nil {
		t.stop()
	}
}

// schedule says when the next run begins by itself. The caller holds mu.
func (t *Task) schedule(k *keptTask) { k.Next = t.interval.next(simtime.Now()) }

// Go runs the task as a part of g.
func (t *Task) Go(g *lifecycle.Group) {
	t.Worker.Go(g, func(ctx context.Context) error {
		for ctx.Err() == nil {
			if t.hold.reason() != nil {
				t.awaitRelease(ctx)
				continue
			}

			now := simtime.Now()
			run, cursor, wait, wake := t.due()
			if wait > 0 {
				t.job.clearBacklog()
				t.Idle()
				pause, cancel := simtime.Interrupt(ctx, now.Add(wait))
				patience.Doze(pause, wait, wake)
				cancel()
				continue
			}
			t.step(ctx, run, cursor)
		}
		t.mu.Lock()
		defer t.mu.Unlock()
		t.save()
		return nil
	})
}

// due says where a run goes on, or how long there is nothing to do unless an
// order comes. It begins a run whose time has come.
func (t *Task) due() (run uint64, cursor []byte, wait time.Duration, wake <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now, k := simtime.Now(), &t.kept
	// A pause that is longer than any was made when the clock was ahead.
	if k.PausedUntil.After(now) && !k.PausedUntil.After(now.Add(pauseFor)) {
		return 0, nil, min(k.PausedUntil.Sub(now), look), t.wake
	}
	k.PausedUntil = time.Time{}
	if wait := t.postponed(); wait > 0 {
		return 0, nil, wait, t.wake
	}
	if !k.Running {
		// None yet, or farther than it may be: the interval has become shorter, or
		// the clock was set back.
		if is := !k.Next.IsZero(); is != (t.interval != Off) || is && k.Next.After(now.Add(t.interval.most())) {
			t.schedule(k)
			if t.opts.Prompt && t.interval != Off && k.Begun.IsZero() {
				k.Next = now
			}
			t.save()
		}
		if t.interval == Off {
			return 0, nil, look, t.wake
		}
		if next := t.begins(); next.After(now) {
			return 0, nil, min(next.Sub(now), look), t.wake
		}
		t.begin(k)
		t.save()
	}
	return t.run, k.Cursor, 0, t.wake
}

// postponed returns the remaining delay of TaskOptions.Postpone. The caller holds mu.
func (t *Task) postponed() time.Duration {
	if t.opts.Postpone == nil || t.ordered {
		return 0
	}
	return t.opts.Postpone()
}

// step does a piece of a run, then rests.
func (t *Task) step(ctx context.Context, run uint64, cursor []byte) {
	ctx, cancel := context.WithCancel(ctx)
	wake, ok := t.enter(run, cancel)
	defer t.leave(cancel)
	if !ok {
		return
	}
	t.Busy()
	began := time.Now()
	var next Step
	err := t.hold.guard(ctx, func(ctx context.Context) (err error) {
		next, err = t.opts.Step(ctx, cursor)
		return err
	})
	if errors.Is(err, ErrNotDue) { // the step is repeated after the hold
		return
	}
	took := time.Since(began)
	wait := t.advance(ctx, run, next, err)
	switch {
	case wait > 0:
		t.Idle()
		pause, end := simtime.Interrupt(ctx, simtime.Now().Add(wait))
		defer end()
		patience.Doze(pause, wait, wake)
	case !next.Done:
		// The end of ctx is the end of the run or of the node: the caller sees it.
		_ = t.Rest(ctx, took)
	}
}

// enter makes cancel end the step that begins, unless its run is over.
func (t *Task) enter(run uint64, cancel context.CancelFunc) (wake <-chan struct{}, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stop = cancel
	t.job.update(func(s *JobStatus) { s.Period = time.Duration(t.interval) })
	t.job.beginAttempt(t.kept.Spent)
	return t.wake, run == t.run
}

func (t *Task) leave(cancel context.CancelFunc) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stop = nil
	cancel()
}

// advance notes what a step came to. wait is how long it is until it is tried
// again.
func (t *Task) advance(ctx context.Context, run uint64, next Step, err error) (wait time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if run != t.run || err != nil && ctx.Err() != nil {
		return 0
	}
	t.Result(err)
	// A task without a cursor keeps its position in memory.
	repeated := len(next.Cursor) > 0 && bytes.Equal(next.Cursor, t.kept.Cursor) && !next.Done
	t.job.update(func(s *JobStatus) {
		s.backlog.endAttempt(err != nil || repeated)
		t.kept.Spent = simtime.Since(s.backlog.since)
	})
	if err != nil {
		return patience.BackoffDelay(minRetry, maxRetry, int(t.results.inARow())-1)
	}
	k := &t.kept
	k.Cursor, k.Progress = next.Cursor, next.Progress
	t.Progress("%s", next.Progress)
	if next.Done {
		k.Running, k.PausedUntil, k.Ended = false, time.Time{}, simtime.Now()
		t.schedule(k)
		t.ordered = false
		t.run++
	}
	if next.Done || simtime.Since(t.saved) >= keepEvery {
		t.save()
	}
	return 0
}

// save keeps how far the run has come. The caller holds mu.
func (t *Task) save() {
	if err := t.set.memory.setTask(t.opts.Name, t.kept); err != nil {
		t.set.log.Warn("cannot save the progress of a task",
			slog.String("work", t.opts.Name), slog.Any("error", err))
		return
	}
	t.saved = simtime.Now()
}
