package httpapi

import (
	"net/http"
	"strings"

	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/services/admin/internal/ops/problems"
)

// health serves /health. It needs no token, because load balancers poll it, but only a token that
// allows GetClusterHealth reveals the names of buckets and targets.
func (s *Server) health(c *fiber.Ctx) error {
	s.ops.Look(c.UserContext())
	c.Set(fiber.HeaderContentType, "text/plain; charset=utf-8")
	c.Set(fiber.HeaderCacheControl, "no-store")
	if s.checks != nil {
		if r := s.checks.Check(c.UserContext()); !r.Serves() {
			return c.Status(http.StatusServiceUnavailable).SendString(failing(r))
		}
	}
	h, headline := s.ops.Problems.Health(), "Hangar is fully operational"
	switch {
	case !h.Readable:
		return c.Status(http.StatusServiceUnavailable).SendString("Hangar cannot serve all requests: see /v2/GetClusterHealth\n")
	case h.Status == problems.Unavailable: // 200, so that load balancers keep sending reads
		headline = "Hangar serves reads and refuses writes"
	case h.Status == problems.Degraded:
		headline = "Hangar serves requests, but is degraded"
	}
	public := true
	if bearer(c) != "" {
		_, err := s.admit(c.UserContext(), c, "GetClusterHealth")
		public = err != nil
	}
	return c.SendString(strings.Join(append([]string{headline}, h.Findings(public)...), "\n") + "\n")
}
