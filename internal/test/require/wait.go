package require

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
)

const (
	defaultTimeout = time.Minute

	// The pause between checks grows, so that a short wait ends promptly and a long one leaves the
	// CPU to the code under test.
	firstPause = time.Millisecond
	maxPause   = 200 * time.Millisecond
)

var errFalse = errors.New("the condition is still false")

// Option changes the timing of a wait.
type Option func(*timing)

type timing struct {
	ctx                  context.Context
	timeout              time.Duration // 0 if only ctx ends the wait
	firstPause, maxPause time.Duration
	extendOnProgress     bool
	attempts             int // 0 if there is no limit
}

// Within sets the timeout.
func Within(timeout time.Duration) Option {
	return func(t *timing) { t.timeout = timeout }
}

// During replaces the timeout with the lifetime of ctx.
func During(ctx context.Context) Option {
	return func(t *timing) {
		t.ctx = ctx
		t.timeout = 0
	}
}

// Every sets a fixed pause between checks, for a check that is expensive or a state that is brief.
func Every(pause time.Duration) Option {
	return func(t *timing) { t.firstPause, t.maxPause = pause, pause }
}

// Attempts replaces the timeout with a number of checks at a fixed pause, so that the duration of
// the checks does not count.
func Attempts(n int, pause time.Duration) Option {
	return func(t *timing) {
		Every(pause)(t)
		t.attempts = n
		t.timeout = 0
	}
}

// WhileProgressing restarts the timeout whenever the check returns an error text that it has not
// returned before, such as a new count. It suits work whose duration depends on the machine.
// The pauses also grow with the duration of the check, which competes with that work.
func WhileProgressing() Option {
	return func(t *timing) { t.extendOnProgress = true }
}

// Eventually calls check until it returns nil. After the timeout, one minute by default, it ends the
// test with the expectation and the last error, which should describe the state that check found.
func Eventually(t testing.TB, expected string, check func() error, options ...Option) {
	t.Helper()
	options = append([]Option{Within(defaultTimeout)}, options...)

	// Not t.Context, which has already ended when a cleanup function waits.
	if err := Poll(context.Background(), check, options...); err != nil {
		t.Fatalf("expected: %s; %v", expected, err)
	}
}

// Until is Eventually for a condition that has no state to report.
func Until(t testing.TB, expected string, holds func() bool, options ...Option) {
	t.Helper()
	Eventually(t, expected, func() error {
		if !holds() {
			return errFalse
		}
		return nil
	}, options...)
}

// Poll calls check until it returns nil or a Permanent error, or until ctx ends. It has no timeout
// unless Within sets one, and does not interrupt a check that blocks. The result wraps the last error
// of check.
func Poll(ctx context.Context, check func() error, options ...Option) error {
	t := timing{ctx: ctx, firstPause: firstPause, maxPause: maxPause}
	for _, option := range options {
		option(&t)
	}

	var last error
	failures := 0
	deadline := time.Now().Add(t.timeout)
	seen := map[string]bool{}
	for pause := t.firstPause; ; pause = min(pause*3/2, t.maxPause) {
		began := time.Now()
		err := check()
		if _, permanent := errors.AsType[permanentError](err); err == nil || permanent {
			return err
		}
		if last == nil || t.ctx.Err() == nil { // a canceled check says nothing about the state
			last = err
		}

		failures++
		if failures == t.attempts {
			return fmt.Errorf("gave up after %d attempts: %w", failures, last)
		}

		sleep := pause
		if t.extendOnProgress {
			sleep += min(3*time.Since(began), time.Second)
			if !seen[err.Error()] {
				seen[err.Error()] = true
				deadline = time.Now().Add(t.timeout)
			}
		}
		if t.timeout > 0 {
			remaining := time.Until(deadline)
			if remaining <= 0 {
				return fmt.Errorf("timed out after %v: %w", t.timeout, last)
			}
			sleep = min(sleep, remaining)
		}

		select {
		case <-t.ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(t.ctx), last)
		case <-time.After(sleep):
		}
	}
}

// Permanent marks an error of a check that ends the wait at once, such as the exit of the server.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return permanentError{err}
}

type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// That returns nil if ok is true, and otherwise an error that describes the observed state. It is
// the last line of a check:
//
//	return require.That(n == 3, "%d nodes are up", n)
func That(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}
