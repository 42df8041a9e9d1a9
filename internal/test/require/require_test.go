package require

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

// recorder captures a failure instead of ending the test.
type recorder struct {
	testing.TB
	failure string
}

func (r *recorder) Fatalf(format string, args ...any) { r.failure = fmt.Sprintf(format, args...) }

func TestFailuresSayWhatWasExpected(t *testing.T) {
	for want, assert := range map[string]func(testing.TB){
		"":                            func(t testing.TB) { NoError(t, nil) },
		"expected no error, got: EOF": func(t testing.TB) { Value(0, io.EOF)(t) },
		"expected: 3 nodes; timed out after 1m0s: 2 are up": func(t testing.TB) {
			Eventually(t, "3 nodes", func() error { return That(false, "%d are up", 2) })
		},
		"expected: a leader; gave up after 3 attempts: the condition is still false": func(t testing.TB) {
			Until(t, "a leader", func() bool { return false }, Attempts(3, time.Hour))
		},
		"expected: a leader; timed out after 5s: the condition is still false": func(t testing.TB) {
			Until(t, "a leader", func() bool { return false }, Within(5*time.Second))
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := &recorder{TB: t}
			assert(r)
			if r.failure != want {
				t.Errorf("failure: got %q, want %q", r.failure, want)
			}
		})
	}
}

func TestPoll(t *testing.T) {
	failing := func(int) error { return io.EOF }
	for _, c := range []struct {
		name    string
		check   func(second int) error
		options []Option
		want    error
		after   time.Duration
	}{
		{"success", func(s int) error { return That(s == 3, "too early") }, nil, nil, 3 * time.Second},
		{"timeout", failing, []Option{Within(time.Minute)}, io.EOF, time.Minute},
		{"timeout within a pause", failing, []Option{Within(time.Millisecond)}, io.EOF, time.Millisecond},
		{"context", failing, nil, context.DeadlineExceeded, time.Hour},
		{"permanent error", func(int) error { return Permanent(io.EOF) }, nil, io.EOF, 0},
		{
			"repeated states are not progress", func(s int) error { return fmt.Errorf("%d rows: %w", s%100, io.EOF) },
			[]Option{Within(time.Minute), WhileProgressing()}, io.EOF, 99*time.Second + time.Minute,
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()

			began := time.Now()
			check := func() error { return c.check(int(time.Since(began).Seconds())) }
			err := Poll(ctx, check, append(c.options, Every(time.Second))...)
			if took := time.Since(began); !errors.Is(err, c.want) || took != c.after {
				t.Errorf("%s: got %v after %v, want %v after %v", c.name, err, took, c.want, c.after)
			}
		})
	}
}
