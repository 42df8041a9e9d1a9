package httpapi

import (
	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/services/admin/internal/ops/problems"
	"hangar.example/hangar.git/shared/runtime/telemetry"
)

// healthFor returns the cluster's health as the caller of /health may see it. Warnings that name
// buckets or targets are shown only to a caller with a token that allows GetClusterHealth.
func (s *Server) healthFor(c *fiber.Ctx) problems.Health {
	h := s.ops.Problems.Health()
	if bearer(c) != "" {
		if _, err := s.admit(c.UserContext(), c, "GetClusterHealth"); err == nil {
			return h
		}
	}
	h.Warnings = telemetry.PublicWarnings(h.Warnings)
	return h
}
