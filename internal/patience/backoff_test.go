package patience

import (
	"context"
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

func TestBackoffDoublesUpToItsMaximum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBackoff(time.Second, 5*time.Second)
		for range 2 {
			for n, want := range []time.Duration{time.Second, 2 * time.Second, 4 * time.Second, 5 * time.Second, 5 * time.Second} {
				began := time.Now()
				if err := b.Sleep(t.Context()); err != nil || time.Since(began) != want {
					t.Errorf("delay %d: slept %s, %v; want %s", n, time.Since(began), err, want)
				}
				if got := BackoffDelay(time.Second, 5*time.Second, n); got != want {
					t.Errorf("BackoffDelay(%d) = %s, want %s", n, got, want)
				}
			}
			b.Reset()
		}

		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := b.Sleep(ctx); !errors.Is(err, context.Canceled) {
			t.Errorf("Sleep after cancel: %v", err)
		}
	})

	if got := BackoffDelay(time.Nanosecond, time.Hour, math.MaxInt); got != time.Hour {
		t.Errorf("after very many failures: %s, want the maximum", got)
	}
	if got := BackoffDelay(2*time.Hour, time.Hour, 0); got != time.Hour {
		t.Errorf("first delay above the maximum: %s, want the maximum", got)
	}
}
