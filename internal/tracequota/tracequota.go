// Package tracequota marks each new trace as within or above a rate. The collector keeps all traces
// within the rate, and samples the others. The mark is in the W3C trace state, so that every process
// knows whether a trace will be stored before it uses the trace as an exemplar.
package tracequota

import (
	"context"

	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"
	"golang.org/x/time/rate"
)

// deploy/observability/otel-collector.yaml selects traces by these values.
const (
	key    = "hangar"
	keep   = "keep"
	excess = "excess"
)

// burstSeconds is how many seconds of unused quota a burst of requests may spend.
const burstSeconds = 30

type tracer struct {
	trace.Tracer
	limiter      *rate.Limiter
	keep, excess trace.SpanContext
}

// Limit returns a tracer that marks up to perSecond new traces a second to be kept.
func Limit(t trace.Tracer, perSecond int) trace.Tracer {
	if _, off := t.(noop.Tracer); off {
		return t
	}

	return &tracer{
		Tracer:  t,
		limiter: rate.NewLimiter(rate.Limit(perSecond), perSecond*burstSeconds),
		keep:    marked(keep),
		excess:  marked(excess),
	}
}

// marked returns a parent without ids. Its child is a root span that inherits the trace state.
func marked(value string) trace.SpanContext {
	state, err := trace.TraceState{}.Insert(key, value)
	if err != nil {
		panic(err) // the key and the values are constant
	}
	return trace.SpanContext{}.WithTraceState(state)
}

// Start implements trace.Tracer.
func (t *tracer) Start(ctx context.Context, name string, opts ...trace.SpanStartOption) (context.Context, trace.Span) {
	if !trace.SpanContextFromContext(ctx).IsValid() {
		mark := t.excess
		if t.limiter.Allow() {
			mark = t.keep
		}
		ctx = trace.ContextWithSpanContext(ctx, mark)
	}
	return t.Tracer.Start(ctx, name, opts...)
}

// Exceeded reports whether the span's trace began above the rate.
func Exceeded(span trace.SpanContext) bool { return span.TraceState().Get(key) == excess }
