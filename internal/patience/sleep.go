package patience

import (
	"context"
	"math/rand/v2"
	"time"
)

// Sleep waits for d, or returns the error of ctx if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Doze returns after d, or earlier if ctx is cancelled or the given channel receives a signal. The
// channel may be nil.
func Doze(ctx context.Context, d time.Duration, woken <-chan struct{}) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-woken:
	case <-ctx.Done():
	}
}

// Wake sends a signal, without blocking, to a channel with a capacity of 1, such as the channel
// passed to Doze.
func Wake(woken chan<- struct{}) {
	select {
	case woken <- struct{}{}:
	default:
	}
}

// SleepAbout is Sleep with jitter: it waits between 0.5 and 1.5 times d, so that processes that
// failed together do not retry together.
func SleepAbout(ctx context.Context, d time.Duration) error { return Sleep(ctx, d/2+rand.N(d)) }
