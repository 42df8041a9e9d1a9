package patience

import (
	"context"
	"math/rand/v2"
	"time"
)

// Retry is a policy for repeating a failed operation.
type Retry struct {
	// Delay is the first pause. It doubles up to MaxDelay, and is constant if that is 0.
	Delay, MaxDelay time.Duration
	// Jitter varies each pause as SleepAbout does.
	Jitter bool
	// Attempts limits the number of attempts, and Within the time in which they begin; 0 is no limit.
	Attempts int
	Within   time.Duration
	// If selects the errors to retry; nil selects all.
	If func(error) bool
	// RetryAfter, unless nil, returns the shortest pause that an error asks for.
	RetryAfter func(error) time.Duration
	// Notify, unless nil, is called before each pause.
	Notify func(err error, pause time.Duration)
}

// Do calls the operation until it succeeds, the policy gives up, or ctx ends. It makes at least one
// attempt, and always returns the result of the last one.
func (r Retry) Do(ctx context.Context, operation func() error) error {
	began := time.Now()
	for attempt := 1; ; attempt++ {
		err := operation()
		if err == nil || ctx.Err() != nil || attempt == r.Attempts || r.If != nil && !r.If(err) {
			return err
		}

		pause := r.pause(attempt, err)
		if r.Within > 0 && pause > r.Within-time.Since(began) {
			return err
		}

		if r.Notify != nil {
			r.Notify(err, pause)
		}
		if Sleep(ctx, pause) != nil {
			return err
		}
	}
}

func (r Retry) pause(attempt int, err error) time.Duration {
	pause := BackoffDelay(r.Delay, max(r.Delay, r.MaxDelay), attempt-1)
	if r.Jitter && pause > 0 {
		pause = pause/2 + rand.N(pause)
	}
	if r.RetryAfter != nil {
		pause = max(pause, r.RetryAfter(err))
	}
	return pause
}

// RetryValue is Retry.Do for an operation with a result.
func RetryValue[T any](ctx context.Context, r Retry, operation func() (T, error)) (value T, err error) {
	err = r.Do(ctx, func() (err error) {
		value, err = operation()
		return err
	})
	return value, err
}
