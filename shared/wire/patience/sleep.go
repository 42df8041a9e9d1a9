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

// Doze returns after d, or earlier when ctx ends or something comes from woken, which may be nil.
func Doze(ctx context.Context, d time.Duration, woken <-chan struct{}) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-woken:
	case <-ctx.Done():
	}
}

// Wake fills a channel that has room for one signal, such as woken of Doze. It never waits.
func Wake(woken chan<- struct{}) {
	select {
	case woken <- struct{}{}:
	default:
	}
}

// SleepAbout is Sleep for a time between a half and one and a half of d, so that processes
// that failed together do not try again together.
func SleepAbout(ctx context.Context, d time.Duration) error { return Sleep(ctx, d/2+rand.N(d)) }
