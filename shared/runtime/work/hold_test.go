package work_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/runtime/work"
)

var errOpenLoss = errors.New("a loss is open")

// lossRecord is the source of a Hold.
type lossRecord struct {
	mu      sync.Mutex
	reason  error
	changed chan struct{}
}

func (r *lossRecord) set(reason error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reason = reason
	close(r.changed)
	r.changed = make(chan struct{})
}

func (r *lossRecord) Reason() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.reason
}

func (r *lossRecord) Changed() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.changed
}

func TestHoldInterruptsOnlyDestructiveJobsUntilItEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		loss := &lossRecord{changed: make(chan struct{})}
		set := open(t, work.Options{Hold: work.Hold{Reason: loss.Reason, Changed: loss.Changed}})

		var expired, collected, scrubbed atomic.Int64
		slowStep := func(done *atomic.Int64) func(context.Context) error {
			return func(ctx context.Context) error {
				if err := patience.Sleep(ctx, time.Minute); err != nil {
					return err
				}
				done.Add(1)
				return nil
			}
		}
		expiry := require.Value(set.Task(work.TaskOptions{
			WorkerOptions: work.WorkerOptions{Name: "expiry"}, Interval: work.Daily, Prompt: true,
			Step: func(ctx context.Context, _ []byte) (work.Step, error) {
				return work.Step{Done: true}, slowStep(&expired)(ctx)
			},
		}))(t)
		collection := require.Value(set.Worker(work.WorkerOptions{Name: "marker-collection"}))(t)
		scrub := require.Value(set.Worker(work.WorkerOptions{Name: "scrub"}))(t)

		stop := running(t, func(g *lifecycle.Group) {
			expiry.Go(g)
			collection.Go(g, func(ctx context.Context) error { return collection.Every(ctx, time.Second, slowStep(&collected)) })
			scrub.Go(g, func(ctx context.Context) error { return scrub.Every(ctx, time.Second, slowStep(&scrubbed)) })
		})
		defer stop()

		time.Sleep(30 * time.Second)
		loss.set(errOpenLoss)
		time.Sleep(72 * time.Hour)
		if expired.Load() != 0 || collected.Load() != 0 || scrubbed.Load() == 0 {
			t.Errorf("held: got %d expiries, %d collections and %d scrubs, want only scrubs", expired.Load(), collected.Load(), scrubbed.Load())
		}
		for _, w := range []*work.Worker{expiry.Worker, collection} {
			if s := w.Status(); !slices.Contains(s.Notes, errOpenLoss.Error()) || s.ConsecutiveErrors > 0 {
				t.Errorf("%s: got the notes %q and %d errors, want the reason and none", s.Name, s.Notes, s.ConsecutiveErrors)
			}
		}
		if err := expiry.Start(); !errors.Is(err, errOpenLoss) {
			t.Errorf("starting a held task: got %v, want %v", err, errOpenLoss)
		}

		loss.set(nil)
		time.Sleep(90 * time.Second)
		if expired.Load() != 1 || collected.Load() != 1 {
			t.Errorf("released: got %d expiries and %d collections, want one of each", expired.Load(), collected.Load())
		}
	})
}
