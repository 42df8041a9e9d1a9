package work

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/test/require"
)

// watchedSet is a Set with the warnings that it has registered.
type watchedSet struct {
	*Set
	t        *testing.T
	warnings func() []string
}

func openWatched(t *testing.T, file string) *watchedSet {
	s := &watchedSet{t: t}
	s.Set = require.Value(Open(Options{File: file, Warn: func(_ string, warnings func() []string) { s.warnings = warnings }}))(t)
	return s
}

func (s *watchedSet) expectAfter(d time.Duration, want string) {
	s.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	if got := strings.Join(s.warnings(), "; "); !strings.Contains(got, want) || want == "" && got != "" {
		s.t.Errorf("warnings after %v more: got %q, want %q", d, got, want)
	}
}

// runDaily runs a daily task that never ends. Each step takes ten minutes.
func (s *watchedSet) runDaily(cursor func() string) (_ *Task, stop func()) {
	task := require.Value(s.Task(TaskOptions{
		WorkerOptions: WorkerOptions{Name: "expiry"}, Interval: Daily, Prompt: true,
		Step: func(ctx context.Context, _ []byte) (Step, error) {
			return Step{Cursor: []byte(cursor())}, patience.Sleep(ctx, 10*time.Minute)
		},
	}))(s.t)

	ctx, cancel := context.WithCancel(s.t.Context())
	ended := make(chan error)
	go func() {
		ended <- lifecycle.Run(ctx, func(g *lifecycle.Group) error {
			task.Go(g)
			return nil
		})
	}()
	return task, func() {
		cancel()
		require.NoError(s.t, <-ended)
	}
}

func TestLatePeriodicJobs(t *testing.T) {
	returns := func(err error) func(context.Context, *Worker) error {
		return func(context.Context, *Worker) error { return err }
	}
	hangs := func(ctx context.Context, _ *Worker) error { return patience.Sleep(ctx, 1000*day) }
	progresses := func(ctx context.Context, w *Worker) error {
		for patience.Sleep(ctx, time.Hour) == nil {
			w.Result(nil)
		}
		return nil
	}
	interrupted := func(ctx context.Context, w *Worker) error {
		ctx, cancel := context.WithTimeout(ctx, 8*time.Hour)
		defer cancel()
		return errors.Join(progresses(ctx, w), ctx.Err())
	}
	failsAtOneItem := func(_ context.Context, w *Worker) error {
		w.Result(nil)
		return errors.New("corrupt row")
	}

	for name, c := range map[string]struct {
		period time.Duration
		run    func(context.Context, *Worker) error
		after  time.Duration
		want   string
	}{
		"succeeds":             {day, returns(nil), 30 * day, ""},
		"is switched off":      {0, returns(ErrNotDue), 30 * day, ""},
		"works off a queue":    {time.Minute, progresses, 30 * day, ""},
		"fails":                {day, returns(errors.New("no quorum")), 6 * time.Hour, "have failed"},
		"has a flaky link":     {time.Minute, interrupted, 30 * day, ""},
		"fails at one item":    {time.Minute, failsAtOneItem, 6 * time.Hour, "have failed"},
		"hangs":                {30 * day, hangs, 2 * day, "no progress for 2d"},
		"never starts":         {day, returns(ErrNotDue), 3 * day, "overdue"},
		"is too slow to cycle": {day, progresses, 3 * day, "overdue"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := openWatched(t, "")
				w := require.Value(s.Worker(WorkerOptions{Name: "sweep"}))(t)
				go func() {
					when := Schedule{Period: c.period, Poll: time.Hour, Prompt: true}
					if err := w.Repeat(t.Context(), when, func(ctx context.Context) error { return c.run(ctx, w) }); err != nil {
						t.Errorf("got %v, want the job to end without an error", err)
					}
				}()

				s.expectAfter(c.after-time.Minute, "")
				s.expectAfter(time.Minute, c.want)
			})
		})
	}
}

func TestJobWithOwnHealthMayRunForWeeks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openWatched(t, "")
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()

		require.NoError(t, s.Repeat(ctx, "backup", Schedule{Period: day, OwnHealth: true}, func(context.Context) error {
			s.expectAfter(30*day, "")
			cancel()
			return nil
		}))
	})
}

func TestTaskWithAnUnchangedCursorIsStuckUnlessPaused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openWatched(t, "")
		task, stop := s.runDaily(func() string { return "a busy key" })
		defer stop()

		s.expectAfter(6*time.Hour, "")
		s.expectAfter(time.Hour, "the job expiry is stuck")
		require.NoError(t, task.Pause())
		s.expectAfter(time.Hour, "")
		s.expectAfter(day, "")
		s.expectAfter(6*time.Hour, "is stuck")
		require.NoError(t, task.Cancel())
		s.expectAfter(0, "")
	})
}

func TestOnlyUptimeMakesATaskOverdue(t *testing.T) {
	file := filepath.Join(t.TempDir(), "work.json")
	synctest.Test(t, func(t *testing.T) {
		// The task has already run for nearly three days.
		begun := keptTask{Running: true, Begun: time.Now().Add(-3 * day), Spent: 3*day - 150*time.Minute}
		require.NoError(t, openWatched(t, file).memory.setTask("expiry", begun))

		for _, want := range []string{"", "", "is overdue"} {
			time.Sleep(400 * day) // powered off, or the clock is set
			s := openWatched(t, file)
			_, stop := s.runDaily(func() string { return fmt.Sprint(time.Now().Unix()) })
			s.expectAfter(time.Hour, want)
			stop()
		}
	})
}
