package process

import (
	"context"
	"fmt"

	"hangar.example/hangar.git/internal/lifecycle"
)

// Serve starts a service as a part of g and returns nil once it is ready, else
// why it is not: its error, or context.Canceled when g ends first.
func Serve(g *lifecycle.Group, name string, run func(context.Context) error, ready <-chan struct{}) error {
	var err error // set before stopped is closed
	stopped := make(chan struct{})
	g.Go(name, func(ctx context.Context) error {
		defer close(stopped)
		err = run(ctx)
		return err
	})
	select {
	case <-ready:
		return nil
	case <-stopped:
	case <-g.Context().Done():
	}
	select {
	case <-stopped: // its failure also cancels the context, and callers need the cause
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	default:
	}
	return context.Canceled
}
