package s3port

import (
	"context"
	"net/http"
	"strings"

	"github.com/golang-jwt/jwt/v5"
	dto "github.com/prometheus/client_model/go"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/miniometrics"
	"hangar.example/hangar.git/services/gateway/internal/s3"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
)

const metricsPath, metricsPathV3 = "/minio/v2/metrics/", "/minio/metrics/v3"

// The authentication modes for metrics on the S3 port.
const (
	MetricsPublic = "public" // no authentication
	MetricsJWT    = "jwt"    // a token signed by an administrator, from `mc admin prometheus generate`
)

// isMinIOMetrics reports whether MinIO's Prometheus metrics are enabled and r requests the metrics.
func (g *Port) isMinIOMetrics(r *httpd.Request) bool {
	return g.MinIOMetrics != "" && r.Method == http.MethodGet &&
		(strings.HasPrefix(r.RawPath, metricsPath) || r.RawPath == metricsPathV3 || strings.HasPrefix(r.RawPath, metricsPathV3+"/"))
}

func (g *Port) minioMetrics(ctx context.Context, r *httpd.Request) *httpd.Response {
	view := g.View()
	if g.MinIOMetrics != MetricsPublic && !g.mayScrape(view, r.Header("Authorization")) {
		return &httpd.Response{Status: http.StatusForbidden, Body: []byte("Prometheus needs the bearer token of an administrator: mc admin prometheus generate ALIAS prints one.\n")}
	}

	families, err := g.minioFamilies(ctx, strings.TrimPrefix(r.RawPath, metricsPath), view, view.Buckets())
	if err == nil && families == nil {
		return &httpd.Response{Status: http.StatusNotFound}
	}

	var text []byte
	if err == nil {
		text, err = miniometrics.Text(families)
	}
	if err != nil {
		g.Telemetry.Logger.WarnContext(ctx, "cannot serve MinIO's metrics", "error", err)
		return &httpd.Response{Status: http.StatusServiceUnavailable}
	}

	answer := &httpd.Response{Status: http.StatusOK, Body: text}
	answer.Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	return answer
}

// mayScrape reports whether the header has a token that an administrator signed.
func (g *Port) mayScrape(view *control.View, header string) bool {
	raw, ok := strings.CutPrefix(header, "Bearer ")
	if !ok {
		return false
	}

	var claims jwt.RegisteredClaims
	_, err := jwt.ParseWithClaims(raw, &claims, func(*jwt.Token) (any, error) {
		key, principal := view.UsableKey(claims.Subject, g.Now())
		if key == nil || !readsMetrics(view, key, principal) {
			return nil, jwt.ErrTokenInvalidSubject
		}
		var secrets jwt.VerificationKeySet
		for _, s := range key.ValidSecrets(g.Now()) {
			secrets.Keys = append(secrets.Keys, []byte(s.Text))
		}
		return secrets, nil
	}, jwt.WithValidMethods([]string{jwt.SigningMethodHS512.Alg()}), jwt.WithIssuer("prometheus"), jwt.WithExpirationRequired(), jwt.WithTimeFunc(g.Now))
	return err == nil
}

// readsMetrics reports whether a key that acts as principal is allowed the action admin:Prometheus.
func readsMetrics(view *control.View, key, principal *catalog.Key) bool {
	caller := access.Caller{Key: principal, ServiceAccount: key != principal, Limited: key != principal && key.Policy != nil}
	_, err := access.Authorize(caller, access.MinIOMetrics{NoRootUser: len(view.Owners()) == 0})
	return err == nil
}

// minioFamilies returns the metrics of one of MinIO's Prometheus endpoints, or nil for an unknown
// endpoint.
func (g *Port) minioFamilies(ctx context.Context, page string, view *control.View, buckets []*catalog.Bucket) ([]*dto.MetricFamily, error) {
	group, v3 := strings.CutPrefix(page, metricsPathV3)
	if !v3 && page != "cluster" && page != "node" && page != "bucket" {
		return nil, nil
	}

	held := make([]miniometrics.Bucket, 0, len(buckets))
	for _, b := range buckets {
		name := view.BucketLabel(b.ID)
		used, err := g.Store.Used(ctx, b.ID)
		if err != nil {
			return nil, err
		}
		held = append(held, miniometrics.Bucket{Name: name, Objects: used.Objects, Bytes: used.Bytes})
	}

	if page == "bucket" {
		return miniometrics.Buckets(held), nil
	}
	gathered, err := g.Telemetry.Registry.Gather()
	if err != nil {
		return nil, err
	}
	if v3 {
		return miniometrics.V3(group, gathered, held), nil
	}
	return miniometrics.Cluster(gathered, held), nil
}

// Space implements s3.Options.Space. A gateway in its own process knows only the bucket's quota.
func (g *Port) Space(ctx context.Context, b *catalog.Bucket) (*s3.Space, error) {
	used, err := g.Store.Used(ctx, b.ID)
	if err != nil {
		return nil, err
	}
	gathered, err := g.Telemetry.Registry.Gather()
	if err != nil {
		return nil, err
	}

	free, known := miniometrics.UsableFreeBytes(gathered)
	capacity := used.Bytes + free
	switch {
	case b.MaxBytes != nil && (!known || *b.MaxBytes < capacity):
		capacity = *b.MaxBytes
	case !known:
		return nil, nil
	}
	return &s3.Space{Capacity: capacity, Used: used.Bytes, Available: max(capacity-used.Bytes, 0)}, nil
}
