package span_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	sdk "go.opentelemetry.io/otel/sdk/trace"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/wire/span"
)

// TestOnlyFailuresSetTheStatus checks which errors set the status of a span to Error. Every error
// is recorded in the attribute error.type.
func TestOnlyFailuresSetTheStatus(t *testing.T) {
	type derive = func(context.Context) context.Context
	running := func(ctx context.Context) context.Context { return ctx }
	canceledBy := func(cause error) derive {
		return func(ctx context.Context) context.Context {
			ctx, cancel := context.WithCancelCause(ctx)
			cancel(cause)
			return ctx
		}
	}

	stalled := func(ctx context.Context) context.Context {
		ctx, stop := patience.While(ctx, time.Nanosecond, func() bool { return false })
		defer stop()
		<-ctx.Done()
		return ctx
	}

	for name, c := range map[string]struct {
		ctx    derive
		err    error
		kind   string
		failed bool
	}{
		"canceled after a quorum":   {canceledBy(nil), context.Canceled, "canceled", false},
		"a wrapped cancellation":    {canceledBy(nil), fault.Wrap(fault.Indeterminate, context.Canceled, "no answer"), "canceled", false},
		"a replica lacks the block": {running, fault.New(fault.NotFound, "no block"), "not found", false},
		"the layout has changed":    {running, fault.New(fault.OldEpoch, "epoch 1"), "old epoch", false},
		"a deadline":                {running, context.DeadlineExceeded, "unavailable", true},
		"an idle timeout":           {stalled, context.Canceled, "unavailable", true},
		"canceled by an outage":     {canceledBy(errors.New("zone b is down")), context.Canceled, "unavailable", true},
		"corrupt, then canceled":    {canceledBy(nil), fault.New(fault.Corrupt, "bad checksum"), "corrupt", true},
		"overloaded":                {running, fault.New(fault.Overloaded, "queue full"), "overloaded", true},
	} {
		ctx, spans := sampled(t, sdk.AlwaysSample())
		_, s := span.Start(c.ctx(ctx), "part")
		s.End(c.err)
		got := spans.Ended()[0]
		attrs := attribute.NewSet(got.Attributes()...)
		kind, _ := attrs.Value("error.type")
		if failed := got.Status().Code == codes.Error; failed != c.failed || kind.AsString() != c.kind {
			t.Errorf("%s: failed is %t with error.type %q, want %t with %q", name, failed, kind.AsString(), c.failed, c.kind)
		}
	}
}
