package requesttrace

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
)

// maxTraceState is the length that W3C Trace Context asks to propagate. Every RPC carries the value.
const maxTraceState = 512

// Parent returns the context and the options for Begin that connect a request to its caller's trace.
// It calls verify only if the request has a traceparent or X-Amzn-Trace-Id header. If it has both,
// traceparent applies.
//
// Only the holder of a secret key may choose the trace id and force sampling. A presigned URL may be
// in anyone's hands, so its request gets a new trace with a link to the caller's. So does a request
// that the caller has not sampled: its failure would otherwise leave no trace.
func Parent(ctx context.Context, t trace.Tracer, r *httpd.Request, verify func() (*sigv4.Identity, error)) (context.Context, []trace.SpanStartOption) {
	if _, off := t.(noop.Tracer); off {
		return ctx, nil
	}

	var xray string
	headers := propagation.MapCarrier{"traceparent": r.Header("traceparent")}
	if headers["traceparent"] == "" {
		xray, headers["traceparent"] = parseXRay(r.Header(xrayHeader))
	} else if state := r.Header("tracestate"); len(state) <= maxTraceState {
		headers["tracestate"] = state
	}
	if xray == "" && headers["traceparent"] == "" {
		return ctx, nil
	}

	continued := propagation.TraceContext{}.Extract(ctx, headers)
	parent := trace.SpanContextFromContext(continued)
	switch id, err := verify(); {
	case err != nil || !parent.IsValid() && xray == "":
		return ctx, nil
	case !parent.IsValid(): // there is no span to continue or to link to
		return ctx, []trace.SpanStartOption{trace.WithAttributes(attribute.String("aws.xray.trace_id", xray))}
	case id.Presigned || !parent.IsSampled():
		return ctx, []trace.SpanStartOption{trace.WithLinks(trace.Link{SpanContext: parent})}
	}
	return continued, []trace.SpanStartOption{trace.WithAttributes(attribute.Bool("hangar.caller_sampled", true))}
}
