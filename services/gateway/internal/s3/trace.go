package s3

import (
	"context"

	"go.opentelemetry.io/otel/attribute"

	"hangar.example/hangar.git/services/gateway/internal/requesttrace"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
)

// begin begins the trace of a request.
func (a *API) begin(ctx context.Context, r *request, op string) (context.Context, requesttrace.Root) {
	ctx, opts := requesttrace.Parent(ctx, a.Tracer, r.req, func() (*sigv4.Identity, error) { return a.verify(r.req, headersOf(r.req)) })
	ctx, root := requesttrace.Begin(ctx, a.Tracer, "s3", op, opts...)
	if !root.Recording() {
		return ctx, root
	}
	root.Set(attribute.String("rpc.system", "aws-api"), attribute.String("rpc.service", "S3"),
		attribute.String("rpc.method", op), attribute.String("http.request.method", r.req.Method))
	if a.TraceNames {
		root.Set(attribute.String("aws.s3.bucket", r.at.bucket), attribute.String("aws.s3.key", r.at.key))
	}
	return ctx, root
}
