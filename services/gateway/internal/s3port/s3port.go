// Package s3port routes the requests that arrive on a gateway's S3 port: S3 itself, STS, MinIO's
// health, metrics and admin endpoints, and the calls of admin processes.
package s3port

import (
	"context"
	"net/http"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/minioadmin"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/s3"
	"hangar.example/hangar.git/services/gateway/internal/sts"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/runtime/telemetry"
)

// Port holds the handlers and settings of the S3 port.
type Port struct {
	API    *s3.API
	Tokens *sts.Service
	// Admin serves the API that `mc admin` calls; nil if disabled.
	Admin *minioadmin.API
	// ConsolePort and ConsoleURL are the redirect target for browsers.
	ConsolePort, ConsoleURL string
	// MinIOHealth enables MinIO's health checks. MinIOMetrics is MetricsPublic, MetricsJWT or empty.
	MinIOHealth  bool
	MinIOMetrics string
	// Hold, unless nil, makes requests wait until it is closed.
	Hold <-chan struct{}

	Forwarding *Forwarding
	Store      *objects.Service
	View       func() *control.View
	// Fresh returns once View has all changes that were made before the call.
	Fresh     func(context.Context) error
	Now       func() time.Time
	Telemetry *telemetry.Instance
}

// Handler returns the handler of the port. Held requests stop waiting when ctx ends.
func (g *Port) Handler(ctx context.Context) httpd.Handler {
	handler := g.held(ctx, edge{g.API, g.Tokens, g, g.Admin, console{g.ConsolePort, g.ConsoleURL}})
	return pointInTimeEdge{forwardedEdge{handler, g.Forwarding}, g}
}

// edge is the handler that routes the requests on the S3 port: to the S3 API, to STS, which SDKs
// expect at the same address, and to the MinIO endpoints.
type edge struct {
	*s3.API
	tokens *sts.Service
	g      *Port
	// admin serves the API that `mc admin` calls; nil if disabled.
	admin *minioadmin.API
	// console is the redirect target for browsers.
	console console
}

// Serve implements httpd.Handler.
func (e edge) Serve(ctx context.Context, r *httpd.Request) *httpd.Response {
	if r.Method == http.MethodPost && r.RawPath == "/" && sts.Asked(r) {
		return e.tokens.Serve(ctx, r)
	}
	if e.g.isMinIOHealth(r) {
		return e.g.minioHealth(ctx, r)
	}

	if e.g.isMinIOMetrics(r) {
		if e.g.MinIOMetrics == MetricsPublic {
			if _, err := r.Admit(ctx, ""); err != nil {
				return e.Fail(r, httpd.Overloaded)
			}
		}
		return e.g.minioMetrics(ctx, r)
	}

	if e.admin != nil && minioadmin.Asked(r) {
		return e.admin.Serve(ctx, r)
	}
	if resp := e.console.redirect(r); resp != nil {
		return resp
	}
	return e.console.isolate(r, e.API.Serve(ctx, r), e.g.View().Cluster.ConsoleHosts)
}

// Expect implements httpd.Handler.
func (e edge) Expect(ctx context.Context, r *httpd.Request) *httpd.Response {
	if e.admin != nil && minioadmin.Asked(r) {
		return nil
	}
	return e.API.Expect(ctx, r)
}
