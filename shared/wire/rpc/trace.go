package rpc

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/span"
)

// Traces travel as the W3C headers of a NATS message, and only while the
// caller records a span.
var traceContext propagation.TraceContext

// header is a carrier that keeps names as they are: NATS headers are case
// sensitive and W3C names are lower case.
type header nats.Header

func (h header) Get(key string) string { return nats.Header(h).Get(key) }

func (h header) Set(key, value string) { h[key] = []string{value} }

func (h header) Keys() []string { return slices.Collect(maps.Keys(h)) }

// recording reports whether ctx's span is recorded.
func recording(ctx context.Context) bool { return trace.SpanFromContext(ctx).IsRecording() }

// inject returns the headers that carry ctx's span, nil when there is none.
func inject(ctx context.Context) nats.Header {
	if !recording(ctx) {
		return nil
	}
	h := make(nats.Header, 2)
	traceContext.Inject(ctx, header(h))
	return h
}

// trail is what inject returns, for streams: names and values that end with a NUL.
func trail(ctx context.Context) (b []byte) {
	for name, values := range inject(ctx) {
		b = append(append(append(append(b, name...), 0), values[0]...), 0)
	}
	return b
}

// extract continues the trace of a trail.
func extract(ctx context.Context, trail []byte) context.Context {
	if len(trail) == 0 {
		return ctx
	}
	h := header{}
	for parts := strings.Split(string(trail), "\x00"); len(parts) > 1; parts = parts[2:] {
		h.Set(parts[0], parts[1])
	}
	return traceContext.Extract(ctx, h)
}

// traced runs f within a span of ctx's trace; without a trace it just runs f.
func traced(ctx context.Context, t trace.Tracer, name string, f func(ctx context.Context) error) error {
	if t == nil || !trace.SpanContextFromContext(ctx).IsSampled() {
		return f(ctx)
	}
	ctx, s := t.Start(ctx, name, trace.WithSpanKind(trace.SpanKindServer))
	defer s.End()
	err := f(ctx)
	span.SetError(ctx, s, err)
	return err
}

// spanName is the service and operation of a subject: few different ones,
// whatever the partitions and nodes.
func spanName(subject string) string {
	parts := strings.Split(subject, ".")
	if len(parts) < 4 || parts[0] != root {
		return "rpc"
	}
	return parts[1] + "." + parts[3]
}

// nodeTracer adds the id of the serving node to its spans, because one process may run several nodes.
type nodeTracer struct {
	trace.Tracer
	node trace.SpanStartOption
}

func newNodeTracer(p trace.TracerProvider, node object.NodeID) nodeTracer {
	return nodeTracer{p.Tracer("hangar/shared/wire/rpc"), trace.WithAttributes(attribute.String("hangar.node", node.String()))}
}

// Start implements trace.Tracer.
func (t nodeTracer) Start(ctx context.Context, name string, opts ...trace.SpanStartOption) (context.Context, trace.Span) {
	return t.Tracer.Start(ctx, name, append(slices.Clip(opts), t.node)...)
}

// recordUnanswered names the nodes that had not answered when a call ended.
func recordUnanswered(s span.Span, asked, answered []object.NodeID) {
	var ids []string
	for _, n := range asked {
		if !slices.Contains(answered, n) {
			ids = append(ids, n.String())
		}
	}
	if len(ids) > 0 {
		s.String("hangar.unanswered", strings.Join(ids, ","))
	}
}
