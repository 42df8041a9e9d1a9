package work

import "context"

// Hold stops the destructive workers and tasks of a Set while a loss is open. It interrupts their
// current step, because a request that waits for a quorum would otherwise continue on the survivors.
// The zero Hold stops nothing.
type Hold struct {
	// Reason returns nil unless the jobs are held.
	Reason func() error
	// Changed returns a channel that is closed when Reason may next change. If it is nil, the reason
	// must be constant.
	Changed func() <-chan struct{}
}

// forJob returns the Hold that applies to the named job.
func (h Hold) forJob(name string) Hold {
	if effects[name] != destructive {
		return Hold{}
	}
	return h
}

func (h Hold) reason() error {
	if h.Reason == nil {
		return nil
	}
	return h.Reason()
}

// await returns once the jobs are held, or are not, or when ctx ends.
func (h Hold) await(ctx context.Context, held bool) {
	for ctx.Err() == nil {
		var changed <-chan struct{}
		if h.Changed != nil {
			changed = h.Changed()
		}
		if (h.reason() != nil) == held {
			return
		}

		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
}

// guard calls step with a context that ends when the jobs are held. It returns ErrNotDue if they are,
// so that the step counts neither as done nor as failed.
func (h Hold) guard(ctx context.Context, step func(context.Context) error) error {
	if h.Reason == nil {
		return step(ctx)
	}
	if h.Reason() != nil {
		return ErrNotDue
	}

	guarded, cancel := context.WithCancel(ctx)
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		h.await(guarded, true)
		cancel()
	}()

	err := step(guarded)
	interrupted := guarded.Err() != nil && ctx.Err() == nil
	cancel()
	<-watched
	if interrupted {
		return ErrNotDue
	}
	return err
}

// awaitRelease shows the worker as idle until it is not held.
func (w *Worker) awaitRelease(ctx context.Context) {
	if w.hold.reason() != nil {
		w.job.clearBacklog()
		w.Idle()
		w.hold.await(ctx, false)
	}
}
