package httpapi

import (
	"github.com/gofiber/fiber/v2"
	"github.com/gofiber/fiber/v2/middleware/adaptor"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"hangar.example/hangar.git/services/admin/internal/bucketusage"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/control"
)

// serveMetrics serves a registry. A scraper with a token also gets the names of buckets.
func (s *Server) serveMetrics(registry *prometheus.Registry) fiber.Handler {
	handler := func(g prometheus.Gatherer) fiber.Handler {
		return adaptor.HTTPHandler(promhttp.HandlerFor(g, promhttp.HandlerOpts{EnableOpenMetrics: true}))
	}
	names := prometheus.NewRegistry()
	names.MustRegister(bucketusage.Names{View: func() *control.View { return s.ops.View() }})
	public, private := handler(registry), handler(prometheus.Gatherers{registry, names})

	return func(c *fiber.Ctx) error {
		if s.hasMetricsToken(c) {
			return private(c)
		}
		return public(c)
	}
}

// hasMetricsToken reports whether a request that has passed guardMetrics has a credential for the
// metrics, although they may be open.
func (s *Server) hasMetricsToken(c *fiber.Ctx) bool {
	secret := bearer(c)
	switch {
	case s.metricsToken != nil:
		return true
	case secret == "":
		return false
	}
	caller := access.Caller{Configured: equalToken(secret, s.adminToken), Token: s.ops.View().Authenticate(secret, s.ops.DataTime())}
	guarded := s.operations[scopeMetrics]
	guarded.Open = false
	_, err := access.Authorize(caller, guarded)
	return err == nil
}
