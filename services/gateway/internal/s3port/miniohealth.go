package s3port

import (
	"context"
	"net/http"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
)

const healthPath = "/minio/health/"

// isMinIOHealth reports whether MinIO's health checks are enabled and r requests a health check.
func (g *Port) isMinIOHealth(r *httpd.Request) bool {
	return g.MinIOHealth && (r.Method == http.MethodGet || r.Method == http.MethodHead) && strings.HasPrefix(r.RawPath, healthPath)
}

// minioHealth responds to a health check with only a status code, because the request is
// unauthenticated.
func (g *Port) minioHealth(ctx context.Context, r *httpd.Request) *httpd.Response {
	healthy := true
	switch strings.TrimPrefix(r.RawPath, healthPath) {
	case "live": // any response proves liveness
	case "ready", "cluster/read":
		healthy = g.Telemetry.Health.Check(ctx).Serves()
	case "cluster":
		healthy = g.Telemetry.Health.Check(ctx).OK()
	default:
		return &httpd.Response{Status: http.StatusNotFound}
	}
	if !healthy {
		return &httpd.Response{Status: http.StatusServiceUnavailable}
	}
	return &httpd.Response{Status: http.StatusOK}
}
