package httpapi

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"strings"

	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/services/admin/internal/console"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

const (
	// scopeMetrics in a token's scope opens /metrics.
	scopeMetrics = "Metrics"
	// ownToken is an operation that needs no scope: who has a token may look at it.
	ownToken = "GetCurrentAdminTokenInfo"
)

// allows reports whether a token, which may be nil, opens an operation.
func allows(t *catalog.Token, operation string) bool {
	return t != nil && (operation == ownToken || t.Allows(operation))
}

// bearer returns the token of a request, "" when there is none.
func bearer(c *fiber.Ctx) string {
	scheme, token, _ := strings.Cut(c.Get(fiber.HeaderAuthorization), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(token)
}

func equalToken(given string, want [32]byte) bool {
	sum := sha256.Sum256([]byte(given))
	return given != "" && subtle.ConstantTimeCompare(sum[:], want[:]) == 1
}

// admit lets in whoever holds the configured token, or a token of the control
// state that has the operation in its scope and has not expired. It returns the
// latter. While it cannot know whether that was revoked it opens nothing but
// metrics, which tell why. A token that it does not know, or not with that scope, may
// have been changed meanwhile.
func (s *Server) admit(ctx context.Context, c *fiber.Ctx, operation string) (*catalog.Token, error) {
	secret := bearer(c)
	if secret == "" {
		return s.admitSession(ctx, c, operation)
	}
	if equalToken(secret, s.adminToken) {
		return nil, nil
	}
	late := operation != scopeMetrics && s.ops.CutOff(ctx)
	t := s.ops.View().Authenticate(secret, s.ops.Now())
	if !allows(t, operation) {
		if err := s.ops.Fresh(ctx); err != nil && t == nil {
			return nil, cutOff
		}
		t = s.ops.View().Authenticate(secret, s.ops.Now())
	}
	switch {
	case !allows(t, operation):
		s.auditRefusal(c, operation, t)
		return nil, accessDenied
	case late:
		return nil, cutOff
	}
	return t, nil
}

// admitSession lets in who is signed in at the console.
func (s *Server) admitSession(ctx context.Context, c *fiber.Ctx, operation string) (*catalog.Token, error) {
	session, ok := s.session(c)
	switch {
	case !ok && operation == ownToken:
		return nil, invalid("send the token to inspect: Authorization: Bearer TOKEN")
	case !ok || session.Kind == console.ByKey:
		return nil, accessDenied
	case session.Kind == console.ByConfigured:
		return nil, nil
	}
	late := s.ops.CutOff(ctx)
	t := s.ops.View().Token(session.ID)
	switch {
	case t == nil || t.Expired(s.ops.Now()) || !allows(t, operation):
		return nil, accessDenied
	case late:
		return nil, cutOff
	}
	return t, nil
}

func (s *Server) guardMetrics(c *fiber.Ctx) error {
	if s.metricsToken == nil || equalToken(bearer(c), *s.metricsToken) {
		return c.Next()
	}
	if _, err := s.admit(c.UserContext(), c, scopeMetrics); err != nil {
		return err
	}
	return c.Next()
}
