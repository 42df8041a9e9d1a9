package gateway

import (
	"context"
	"fmt"
	"net"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/shared/runtime/lifecycle"
)

const (
	// holdTimeout is how long a request waits for the channel Deps.Hold to be closed. The timeout is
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

// held wraps the handler e, so that requests wait until the channel Deps.Hold is closed. Requests
// stop waiting when ctx ends.
func (g *Gateway) held(ctx context.Context, e edge) httpd.Handler {
	if g.deps.Hold == nil {
		return e
	}
	return heldEdge{edge: e, open: g.deps.Hold, stopping: ctx.Done(), waiting: make(chan struct{}, maxHeld)}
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

// PrivateAddr returns the loopback address that serves the S3 API until Deps.Hold is closed, or nil
// if Deps.Hold is nil. The address is valid once the Ready channel is closed.
func (g *Gateway) PrivateAddr() net.Addr { return g.private }

func (g *Gateway) servePrivate(ctx context.Context, group *lifecycle.Group, api httpd.Handler) error {
	if g.deps.Hold == nil {
		return nil
	}

	ln, err := g.deps.Host.Listen(ctx, "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("private S3 address: %w", err)
	}

	g.private = ln.Addr()
	server := httpd.New(httpd.Config{StallTimeout: g.cfg.StallTimeout, Grace: g.cfg.Grace}, api, g.deps.Telemetry.Logger)
	group.Go("private S3 API", func(ctx context.Context) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		go func() {
			select {
			case <-g.deps.Hold:
				cancel()
			case <-ctx.Done():
			}
		}()
		return server.Serve(ctx, ln)
	})
	return nil
}
