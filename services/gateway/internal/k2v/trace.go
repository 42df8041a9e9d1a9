package k2v

import (
	"context"

	"go.opentelemetry.io/otel/attribute"

	"hangar.example/hangar.git/services/gateway/internal/requesttrace"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
)

// attrRequestID is what the client knows a request by.
const attrRequestID = "k2v.request_id"

// begin begins the trace of a request.
func (a *API) begin(ctx context.Context, c *call, op string) (context.Context, requesttrace.Root) {
	ctx, opts := requesttrace.Parent(ctx, a.Tracer, c.req, func() (*sigv4.Identity, error) { return a.verify(c) })
	ctx, root := requesttrace.Begin(ctx, a.Tracer, "k2v", op, opts...)
	if !root.Recording() {
		return ctx, root
	}
	root.Set(attribute.String("rpc.system", "k2v"), attribute.String("rpc.service", "K2V"),
		attribute.String("rpc.method", op), attribute.String("http.request.method", c.req.Method))
	if a.TraceNames {
		root.Set(attribute.String("k2v.bucket", c.bucket), attribute.String("k2v.partition_key", c.key), attribute.String("k2v.sort_key", c.query.Get("sort_key")))
	}
	return ctx, root
}
