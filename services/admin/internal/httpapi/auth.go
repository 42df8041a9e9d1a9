package httpapi

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"strings"
	"time"

	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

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

// probeTimeout bounds a write of the control state that authentication waits for.
const probeTimeout = 10 * time.Second

// catchUp must precede the check of any revocable credential, because a revocation cannot wait for a
// process that is disconnected. plausible says that the cached state accepts the credential. The poll
// finds recent changes, and the probe finds a NATS server that answers polls from an outdated state.
func (s *Server) catchUp(c *fiber.Ctx, plausible bool) error {
	if err := s.poll(c, plausible); err != nil || !plausible || !confirmsCredentials {
		return err
	}

	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	if err := s.prober().Confirm(ctx); err != nil {
		s.log.WarnContext(ctx, "refusing revocable credentials, because the control state cannot be written", "error", err)
		return cutOff
	}
	return nil
}

// poll waits until the control state has every change that was complete when the request arrived.
// Requests without a plausible credential share a rate-limited poll, so that strangers cannot load the
// control state's leader.
func (s *Server) poll(c *fiber.Ctx, plausible bool) error {
	if plausible && !confirmsCredentials {
		return nil
	}

	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()

	var err error
	if plausible {
		err = s.ops.Mirror.FreshAt(ctx, c.Context().Time())
	} else {
		err = s.ops.Mirror.Fresh(ctx)
	}
	if err != nil {
		return cutOff // the mirror logs the cause
	}
	return nil
}

// admit authorizes an operation. It returns the caller's stored token, or nil for the configured token.
// While the control state is unreachable, a stored token opens only the metrics, which show the outage.
func (s *Server) admit(c *fiber.Ctx, operation string) (*catalog.Token, error) {
	secret := bearer(c)
	if secret == "" {
		return s.admitSession(c, operation)
	}
	if equalToken(secret, s.adminToken) {
		return nil, nil
	}

	lookUp := func() *catalog.Token { return s.ops.View().Authenticate(secret, s.ops.DataTime()) }
	catchUp := s.catchUp
	if operation == scopeMetrics { // a failed probe would not refuse it
		catchUp = s.poll
	}
	unconfirmed := catchUp(c, lookUp() != nil)
	t := lookUp()
	switch {
	case unconfirmed != nil && t == nil:
		return nil, unconfirmed
	case !s.allows(access.Caller{Token: t}, operation):
		s.auditRefusal(c, operation, t)
		return nil, accessDenied
	case unconfirmed != nil && operation != scopeMetrics:
		return nil, unconfirmed
	}
	return t, nil
}

// admitSession is admit for a console session.
func (s *Server) admitSession(c *fiber.Ctx, operation string) (*catalog.Token, error) {
	session, err := s.session(c)
	switch {
	case errors.Is(err, cutOff):
		return nil, err
	case err != nil && operation == ownToken:
		return nil, invalid("send the token to inspect: Authorization: Bearer TOKEN")
	case err != nil:
		return nil, accessDenied
	}

	caller := callerOf(s.ops.View(), session)
	if !s.allows(caller, operation) {
		return nil, accessDenied
	}
	return caller.Token, nil
}

func (s *Server) guardMetrics(c *fiber.Ctx) error {
	if s.allows(access.Caller{}, scopeMetrics) || s.metricsToken != nil && equalToken(bearer(c), *s.metricsToken) {
		return c.Next()
	}
	if _, err := s.admit(c, scopeMetrics); err != nil {
		return err
	}
	return c.Next()
}
