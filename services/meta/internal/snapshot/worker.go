package snapshot

import (
	"context"
	"fmt"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	// snapshotLook is the longest time between two looks whether a snapshot is due.
	snapshotLook = time.Hour
	// snapshotRetry is how long after a failure the next is made.
	snapshotRetry = 10 * time.Minute
)

// Worker makes snapshots, on request and periodically.
type Worker struct {
	work   *work.Worker
	maker  *Maker
	every  time.Duration // zero: by order only
	orders chan chan<- error
}

// NewWorker registers a worker that makes snapshots at an interval, or only on request if that is zero.
func NewWorker(set *work.Set, maker *Maker, every time.Duration) (w *Worker, err error) {
	w = &Worker{maker: maker, every: every, orders: make(chan chan<- error)}
	w.work, err = set.Worker(work.WorkerOptions{Name: "snapshots", Notes: w.notes})
	return w, err
}

// Start runs the worker until g stops.
func (w *Worker) Start(g *lifecycle.Group) { w.work.Go(g, w.run) }

func (w *Worker) notes() []string {
	when, err := w.maker.Newest()
	switch {
	case err != nil:
		return []string{err.Error()}
	case when.IsZero():
		return []string{"none yet in " + w.maker.Dir}
	}
	return []string{fmt.Sprintf("the newest in %s is from %s", w.maker.Dir, when.Format(time.RFC3339))}
}

// Order has a snapshot made and waits for it.
func (w *Worker) Order(ctx context.Context) error {
	done := make(chan error, 1)
	select {
	case w.orders <- done:
	case <-ctx.Done():
		return fault.New(fault.Conflict, "a snapshot is being made")
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fault.Wrap(fault.Indeterminate, ctx.Err(), "the snapshot is still being made")
	}
}

// run makes snapshots until ctx ends.
func (w *Worker) run(ctx context.Context) error {
	var failed time.Time   // when one that was due was last not made
	var reply chan<- error // of the order that has ended the pause, if any
	when := work.Schedule{Period: w.every, Pause: func(time.Duration) time.Duration { return w.wait(failed) }}
	when.Wait = func(ctx context.Context, pause time.Duration) {
		reply = nil
		select {
		case <-ctx.Done():
		case reply = <-w.orders:
		case <-time.After(pause):
		}
	}
	return w.work.Repeat(ctx, when, func(ctx context.Context) error {
		if reply == nil && w.wait(failed) > 0 {
			return work.ErrNotDue
		}

		err := w.work.Reporting(w.maker.Make)(ctx)
		failed = time.Time{}
		if err != nil {
			failed = w.maker.Now()
		}
		if reply != nil {
			reply <- err
		}
		return err
	})
}

// wait is how long no snapshot is due.
func (w *Worker) wait(failed time.Time) time.Duration {
	if w.every == 0 {
		return snapshotLook
	}
	newest, err := w.maker.Newest()
	if err != nil {
		return snapshotLook
	}
	due := newest.Add(w.every)
	if retry := failed.Add(snapshotRetry); !failed.IsZero() && retry.After(due) {
		due = retry
	}
	return min(max(due.Sub(w.maker.Now()), 0), snapshotLook)
}
