package httpapi

import (
	"context"
	"net/http"
	"strings"

	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/services/admin/internal/ops/problems"
	"hangar.example/hangar.git/shared/cluster/control"
)

// maxDomain is how long a host name may be.
const maxDomain = 253

// checkDomain tells proxies, which have no token, whether to fetch a
// certificate for a name: when a bucket is served under it as a site, or
// through the S3 API. It tells nothing else of the bucket.
func (s *Server) checkDomain(c *fiber.Ctx) error {
	domain := strings.TrimSuffix(strings.ToLower(c.Query("domain")), ".")
	if domain == "" || len(domain) > maxDomain {
		return invalid("domain is required")
	}
	c.Set(fiber.HeaderContentType, "text/plain; charset=utf-8")
	c.Set(fiber.HeaderCacheControl, "no-store")
	serves := s.servesDomain(s.ops.View(), domain)
	if !serves { // unless this process is behind
		ctx, cancel := context.WithTimeout(c.UserContext(), requestTimeout)
		defer cancel()
		if err := s.ops.Fresh(ctx); err != nil {
			return err
		}
		serves = s.servesDomain(s.ops.View(), domain)
	}
	if !serves {
		return invalid("no bucket is served under " + domain)
	}
	return c.SendString("A bucket is served under this domain.\n")
}

func (s *Server) servesDomain(v *control.View, domain string) bool {
	if root := "." + strings.TrimPrefix(s.s3Root, "."); root != "." {
		if name, ok := strings.CutSuffix(domain, root); ok {
			return v.Alias(name) != nil
		}
	}
	b := v.Alias(domain)
	return b != nil && b.Website != nil
}

// health serves /health. It needs no token, because load balancers poll it, but only a token that
// allows GetClusterHealth reveals the names of buckets and targets.
func (s *Server) health(c *fiber.Ctx) error {
	s.ops.Fleet.Refresh(c.UserContext(), fleet.Recent)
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
		_, err := s.admit(c, "GetClusterHealth")
		public = err != nil
	}
	return c.SendString(strings.Join(append([]string{headline}, h.Findings(public)...), "\n") + "\n")
}
