package patience

import (
	"context"
	"time"

	"github.com/cenkalti/backoff/v5"
)

// Backoff yields the delays of a retry or polling loop. Each delay is twice the previous delay, up
// to a maximum. A Backoff is not safe for concurrent use.
type Backoff struct{ delays backoff.ExponentialBackOff }

// NewBackoff returns a Backoff that starts at the given first delay, and doubles the delay up to
// the given maximum.
func NewBackoff(first, longest time.Duration) *Backoff {
	return &Backoff{backoff.ExponentialBackOff{InitialInterval: min(first, longest), MaxInterval: longest, Multiplier: 2}}
}

// Next returns the current delay, and doubles the delay for the next call.
func (b *Backoff) Next() time.Duration { return b.delays.NextBackOff() }

// Reset starts again at the first delay.
func (b *Backoff) Reset() { b.delays.Reset() }

// Sleep waits for the next delay, or returns the error of ctx if ctx ends first.
func (b *Backoff) Sleep(ctx context.Context) error { return Sleep(ctx, b.Next()) }

// BackoffDelay returns the delay that a Backoff yields after n earlier delays. The function is for
// callers that store a count of failures instead of running a loop.
func BackoffDelay(first, longest time.Duration, n int) time.Duration {
	b := NewBackoff(first, longest)
	for range min(n, 63) { // 63 doublings exceed any Duration
		b.Next()
	}
	return b.Next()
}
