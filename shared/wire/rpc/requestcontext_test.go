package rpc

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// TestRequestContextMatchesTheStandardLibrary compares requestContext with a context from the standard library, with and without a
// call of Done.
func TestRequestContextMatchesTheStandardLibrary(t *testing.T) {
	type key struct{}
	ends := map[string]struct {
		end  func(cancel context.CancelFunc, t *requestContext)
		want error
	}{
		"its time is up":       {func(context.CancelFunc, *requestContext) { time.Sleep(time.Minute) }, context.DeadlineExceeded},
		"the request is done":  {func(_ context.CancelFunc, t *requestContext) { t.end() }, context.Canceled},
		"the process is ended": {func(cancel context.CancelFunc, _ *requestContext) { cancel() }, context.Canceled},
	}

	for name, end := range ends {
		for _, waited := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				parent, cancel := context.WithCancel(context.WithValue(t.Context(), key{}, "value"))
				defer cancel()

				ctx := newRequestContext(parent, time.Now(), time.Minute)
				defer ctx.end()

				if d, ok := ctx.Deadline(); !ok || time.Until(d) != time.Minute-margin(time.Minute) {
					t.Errorf("%s: the deadline is in %s", name, time.Until(d))
				}
				var child context.Context
				if waited {
					var leave context.CancelFunc
					child, leave = context.WithCancel(ctx)
					defer leave()
				}
				if ctx.Err() != nil || ctx.Value(key{}) != "value" {
					t.Errorf("%s: at the start %v, %v", name, ctx.Err(), ctx.Value(key{}))
				}

				end.end(cancel, ctx)
				if err := ctx.Err(); !errors.Is(err, end.want) {
					t.Errorf("%s, waited for %t: %v, want %v", name, waited, err, end.want)
				}

				<-ctx.Done()
				if waited {
					<-child.Done()
				}

				ctx.end()
				time.Sleep(time.Hour)
				if err := ctx.Err(); !errors.Is(err, end.want) {
					t.Errorf("%s, waited for %t: %v later, want %v", name, waited, err, end.want)
				}
			})
		}
	}
}
