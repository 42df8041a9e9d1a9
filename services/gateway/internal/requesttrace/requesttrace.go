// Package requesttrace is the trace of one HTTP request, as all APIs of the
// gateway make it.
package requesttrace

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"hangar.example/hangar.git/internal/failednodes"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/wire/span"
)

// Root is the span of a whole request, from its headers to the last byte of its
// response.
type Root struct {
	span  trace.Span
	tally *span.Tally // nil when nothing is recorded
}

// Begin begins the trace of a request to an API for an operation.
func Begin(ctx context.Context, t trace.Tracer, api, op string, opts ...trace.SpanStartOption) (context.Context, Root) {
	if _, off := t.(noop.Tracer); off {
		return ctx, Root{span: noop.Span{}}
	}
	ctx, s := t.Start(ctx, api+"."+op, append(opts, trace.WithSpanKind(trace.SpanKindServer))...)
	r := Root{span: s}
	if s.IsRecording() {
		ctx, r.tally = span.WithTally(ctx)
	}
	return ctx, r
}

// Recording reports whether anybody will see what Set says.
func (r Root) Recording() bool { return r.tally != nil }

// Set says what the request is.
func (r Root) Set(is ...attribute.KeyValue) { r.span.SetAttributes(is...) }

// SetAccessKey names the access key that signed the request. An empty id is left out.
func (r Root) SetAccessKey(id string) {
	if r.tally != nil && id != "" {
		r.span.SetAttributes(attribute.String("aws.auth.account.access_key", id))
	}
}

// Context identifies the span.
func (r Root) Context() trace.SpanContext { return r.span.SpanContext() }

// Fail records the error of a request on the span of ctx. Only a server error sets the span's
// status. The text of the error may contain an object key, and stays in the log.
func Fail(ctx context.Context, err error, status int, code string) {
	s := trace.SpanFromContext(ctx)
	if !s.IsRecording() {
		return
	}
	s.SetAttributes(attribute.String("error.type", fault.KindOf(err).String()), attribute.String("hangar.error_code", code))
	if status >= http.StatusInternalServerError {
		setError(s, err)
	}
}

func setError(s trace.Span, err error) {
	s.SetStatus(codes.Error, fault.KindOf(err).String())
	if nodes := failednodes.Of(err); len(nodes) > 0 {
		s.SetAttributes(attribute.String("hangar.failed_nodes", strings.Join(nodes, ",")))
	}
}

// Refused records a request that was answered with an error before it reached an operation.
func Refused(t trace.Tracer, api string, id attribute.KeyValue, status int, code string) {
	_, root := Begin(context.Background(), t, api, "Unknown")
	if root.Set(attribute.String("hangar.error_code", code)); status >= http.StatusInternalServerError {
		root.span.SetStatus(codes.Error, code)
	}
	root.End(id, status, 0, 0)
}

// Broken notes that the response did not reach the client as a whole. That is an error if the
// storage failed, which a *fault.Error shows, and not if the client disconnected.
func (r Root) Broken(err error) {
	if r.tally == nil {
		return
	}
	kind := fault.KindOf(err)
	r.span.AddEvent("response aborted", trace.WithAttributes(attribute.String("error.type", kind.String())))
	if _, storage := errors.AsType[*fault.Error](err); storage && kind != fault.Canceled {
		setError(r.span, err)
	}
}

// Pause ends the span of a request that has no answer yet and waits for one: none
// is kept open for that long. What follows belongs to it by Resume.
func (r Root) Pause(id attribute.KeyValue) {
	if r.tally != nil {
		r.span.SetAttributes(id, attribute.Bool("hangar.waits", true),
			attribute.Int64("hangar.rounds", r.tally.Rounds.Load()), attribute.Int64("hangar.asked", r.tally.Asked.Load()))
	}
	r.span.End()
}

// Resume begins a further span, a look for the answer, in the trace of a request
// that has waited; of is the request's first.
func Resume(ctx context.Context, t trace.Tracer, api, op string, of trace.SpanContext) (context.Context, Root) {
	return Begin(trace.ContextWithSpanContext(ctx, of), t, api, op+".look")
}

// End ends the trace of a request that was answered with status; id is what the
// client knows it by, in and out count body bytes.
func (r Root) End(id attribute.KeyValue, status int, in, out int64) {
	if r.tally != nil {
		r.span.SetAttributes(id, attribute.Int("http.response.status_code", status),
			attribute.Int64("http.request.body.size", in), attribute.Int64("http.response.body.size", out),
			attribute.Int64("hangar.rounds", r.tally.Rounds.Load()), attribute.Int64("hangar.asked", r.tally.Asked.Load()))
	}
	r.span.End()
}
