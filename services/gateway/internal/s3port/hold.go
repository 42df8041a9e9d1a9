package s3port

import (
	"context"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
)

const (
	// holdTimeout is how long a request waits for the channel Port.Hold to be closed. The timeout is
	// shorter than the read timeouts of the S3 SDKs.
	holdTimeout = 20 * time.Second
	// maxHeld bounds the number of waiting requests, which are not authenticated yet.
	maxHeld = 512
)

// heldEdge is a handler that serves only health checks until its channel `open` is closed. Other
// requests wait for that channel, and get a SlowDown error after holdTimeout.
type heldEdge struct {
	edge
	open, stopping <-chan struct{}
	waiting        chan struct{}
}

// held wraps the handler e, so that requests wait until the channel Port.Hold is closed. Requests
// stop waiting when ctx ends.
func (g *Port) held(ctx context.Context, e edge) httpd.Handler {
	if g.Hold == nil {
		return e
	}
	return heldEdge{edge: e, open: g.Hold, stopping: ctx.Done(), waiting: make(chan struct{}, maxHeld)}
}

func (h heldEdge) isOpen() bool {
	select {
	case <-h.open:
		return true
	default:
		return false
	}
}

// Serve implements httpd.Handler.
func (h heldEdge) Serve(ctx context.Context, r *httpd.Request) *httpd.Response {
	if h.isOpen() || h.g.isMinIOHealth(r) || h.await(ctx) {
		return h.edge.Serve(ctx, r)
	}
	return h.Fail(r, httpd.Overloaded)
}

// Expect implements httpd.Handler. A bucket or access key that is missing while a request waits may
// exist by the time the request is served.
func (h heldEdge) Expect(ctx context.Context, r *httpd.Request) *httpd.Response {
	if !h.isOpen() {
		return nil
	}
	return h.edge.Expect(ctx, r)
}

func (h heldEdge) await(ctx context.Context) bool {
	select {
	case h.waiting <- struct{}{}:
		defer func() { <-h.waiting }()
	default:
		return false
	}

	select {
	case <-h.open:
		return true
	case <-time.After(holdTimeout):
	case <-h.stopping:
	case <-ctx.Done():
	}
	return false
}
