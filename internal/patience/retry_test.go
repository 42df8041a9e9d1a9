package patience

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestRetrySchedule(t *testing.T) {
	const s = time.Second
	failure := errors.New("failure")
	for name, c := range map[string]struct {
		policy Retry
		want   []int // seconds at which attempts begin; the fifth succeeds, and the context ends at 100
		err    error
	}{
		"constant":     {Retry{Delay: s}, []int{0, 1, 2, 3, 4}, nil},
		"backoff":      {Retry{Delay: s, MaxDelay: 5 * s}, []int{0, 1, 3, 7, 12}, nil},
		"attempts":     {Retry{Attempts: 3}, []int{0, 0, 0}, failure},
		"within":       {Retry{Delay: 2 * s, Within: 5 * s}, []int{0, 2, 4}, failure},
		"permanent":    {Retry{If: func(error) bool { return false }}, []int{0}, failure},
		"retry after":  {Retry{Delay: s, Attempts: 2, RetryAfter: func(error) time.Duration { return 9 * s }}, []int{0, 9}, failure},
		"context ends": {Retry{Delay: 60 * s}, []int{0, 60}, failure},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 100*s)
			defer cancel()
			began := time.Now()

			var got []int
			err := c.policy.Do(ctx, func() error {
				got = append(got, int(time.Since(began)/s))
				if len(got) == 5 {
					return nil
				}
				return failure
			})
			if !slices.Equal(got, c.want) || !errors.Is(err, c.err) {
				t.Errorf("%s: attempts at %v end with %v; want %v and %v", name, got, err, c.want, c.err)
			}
		})
	}
}
