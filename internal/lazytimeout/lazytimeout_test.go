package lazytimeout

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

type key struct{}

var errParent = errors.New("the parent's cause")

// state describes a context, first without waiting for it.
func state(ctx context.Context) string {
	deadline, _ := ctx.Deadline()
	text := fmt.Sprint(ctx.Err(), context.Cause(ctx), deadline.Unix(), ctx.Value(key{}))
	select {
	case <-ctx.Done():
		return text + " done"
	default:
		return text
	}
}

func TestBehavesLikeTheStandardContext(t *testing.T) {
	events := map[string]func(cancel, cancelParent func()){
		"nothing":              func(_, _ func()) {},
		"timeout":              func(_, _ func()) { time.Sleep(time.Minute) },
		"cancel":               func(cancel, _ func()) { cancel() },
		"cancel, then timeout": func(cancel, _ func()) { cancel(); time.Sleep(time.Minute) },
		"timeout, then cancel": func(cancel, _ func()) { time.Sleep(time.Minute); cancel() },
		"parent, then cancel":  func(cancel, cancelParent func()) { cancelParent(); cancel() },
		"parent":               func(_, cancelParent func()) { cancelParent() },
	}
	for name, event := range events {
		for _, parentTimeout := range []time.Duration{time.Second, time.Hour} {
			for _, waited := range []bool{false, true} {
				run := func(with func(context.Context, time.Duration) (context.Context, context.CancelFunc)) (got string) {
					synctest.Test(t, func(t *testing.T) {
						parent, stop := context.WithTimeout(context.WithValue(t.Context(), key{}, "value"), parentTimeout)
						defer stop()
						parent, cancelParent := context.WithCancelCause(parent)
						defer cancelParent(nil)
						ctx, cancel := with(parent, 10*time.Second)
						defer cancel()

						child := ctx
						if waited {
							var cancelChild context.CancelFunc
							child, cancelChild = context.WithCancel(ctx)
							defer cancelChild()
						}
						event(cancel, func() { cancelParent(errParent) })
						got = state(ctx) + "; " + state(child)
					})
					return got
				}
				if got, want := run(With), run(context.WithTimeout); got != want {
					t.Errorf("%s, parent's timeout %v, waited %v:\ngot  %s\nwant %s", name, parentTimeout, waited, got, want)
				}
			}
		}
	}
}

func TestContextWithoutAWaitHasNoTimer(t *testing.T) {
	ctx, cancel := With(t.Context(), time.Hour)
	if err := ctx.Err(); err != nil {
		t.Fatal(err)
	}
	cancel()
	if lazy, ok := ctx.(*lazyContext); !ok || lazy.armed.Load() != nil {
		t.Error("the context was armed")
	}
}
