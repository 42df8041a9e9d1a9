// Package span records how long the parts of a request took, as children of
// the span that its context carries. A request that is not traced, or not
// sampled, pays one look into its context and no memory.
package span

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"hangar.example/hangar.git/shared/domain/fault"
)

// scope is the name under which a collector files these spans.
const scope = "hangar"

// Span is one part of a request. The zero Span records nothing. One goroutine.
type Span struct {
	s   trace.Span
	ctx context.Context // tells End why the work was canceled
}

// Start begins a part of ctx's request. End must follow.
func Start(ctx context.Context, name string) (context.Context, Span) {
	return start(ctx, name, trace.SpanKindInternal)
}

// StartCall is Start for a question to other nodes.
func StartCall(ctx context.Context, name string) (context.Context, Span) {
	return start(ctx, name, trace.SpanKindClient)
}

func start(ctx context.Context, name string, kind trace.SpanKind) (context.Context, Span) {
	parent := trace.SpanFromContext(ctx)
	if !parent.IsRecording() {
		return ctx, Span{}
	}
	ctx, s := parent.TracerProvider().Tracer(scope).Start(ctx, name, trace.WithSpanKind(kind))
	return ctx, Span{s, ctx}
}

// Past records a part of ctx's request that is over.
func Past(ctx context.Context, name string, began, ended time.Time) {
	if parent := trace.SpanFromContext(ctx); parent.IsRecording() {
		_, s := parent.TracerProvider().Tracer(scope).Start(ctx, name, trace.WithTimestamp(began))
		s.End(trace.WithTimestamp(ended))
	}
}

// Recording reports whether anything is recorded.
func (s Span) Recording() bool { return s.s != nil }

// Int notes a number; units belong in the key.
func (s Span) Int(key string, v int64) {
	if s.s != nil {
		s.s.SetAttributes(attribute.Int64(key, v))
	}
}

// String notes a text.
func (s Span) String(key, v string) {
	if s.s != nil {
		s.s.SetAttributes(attribute.String(key, v))
	}
}

// Event notes that node said something: err is nil, or what it failed with.
func (s Span) Event(name, node string, err error) {
	if s.s == nil {
		return
	}
	attrs := []attribute.KeyValue{attribute.String("hangar.node", node)}
	if err != nil {
		attrs = append(attrs, attribute.String("error.type", fault.KindOf(err).String()))
	}
	s.s.AddEvent(name, trace.WithAttributes(attrs...))
}

// End ends the part, and records err as SetError does.
func (s Span) End(err error) {
	if s.s == nil {
		return
	}
	SetError(s.ctx, s.s, err)
	s.s.End()
}

// SetError records err, the result of work that ran under ctx, on s. The kind of the error becomes
// the attribute error.type; its text may contain object keys, and stays in the log.
//
// Only failures set the span's status, because collectors keep every trace that has an error. Two
// results are part of normal operation: the caller canceled a request that it no longer needs, as
// after a quorum has answered, or a healthy node gave a negative answer. If the whole request fails
// because of either, its root span has the status.
func SetError(ctx context.Context, s trace.Span, err error) {
	if err == nil {
		return
	}
	kind := fault.KindOf(err)
	if kind == fault.Canceled || errors.Is(err, context.Canceled) {
		kind = fault.Canceled
		//nolint:errorlint // timeouts and outages cancel with a cause, which may wrap context.Canceled
		if cause := context.Cause(ctx); cause != nil && cause != context.Canceled {
			kind = fault.Unavailable
		}
	}
	s.SetAttributes(attribute.String("error.type", kind.String()))
	if !Routine(kind) {
		s.SetStatus(codes.Error, kind.String())
	}
}

// Routine reports whether an error of this kind is part of normal operation: see SetError.
func Routine(kind fault.Kind) bool {
	switch kind {
	case fault.Canceled, fault.NotFound, fault.AlreadyExists, fault.NotEmpty, fault.Precondition, fault.OldEpoch:
		return true
	default:
		return false
	}
}

// Tally counts what one request asked of other nodes. Safe for concurrent use.
type Tally struct {
	// Rounds are questions, each to one node or to several at once; Asked are
	// the nodes they went to, added up.
	Rounds, Asked atomic.Int64
}

type tallyKey struct{}

// WithTally has the questions asked with ctx counted. It is for requests whose
// span is recorded.
func WithTally(ctx context.Context) (context.Context, *Tally) {
	t := new(Tally)
	return context.WithValue(ctx, tallyKey{}, t), t
}

// Asked counts a question to n nodes. Without a recorded span it does nothing.
func Asked(ctx context.Context, n int) {
	if !trace.SpanFromContext(ctx).IsRecording() {
		return
	}
	if t, ok := ctx.Value(tallyKey{}).(*Tally); ok {
		t.Rounds.Add(1)
		t.Asked.Add(int64(n))
	}
}
