package httpapi

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/services/admin/internal/console"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// The browser's session at the provider outlasts a sign-out. A cookie therefore makes the next sign-in
// ask for an account. Its value is the time of the sign-out in Unix seconds, or 0 after a refusal.
const (
	signedOutSuffix = "-signed-out"
	// signedOutLifetime is the longest that browsers keep a cookie.
	signedOutLifetime = 400 * 24 * time.Hour
)

// logout removes the session cookie. A person's session also ends for any copy of that cookie.
func (s *Server) logout(c *fiber.Ctx) error {
	s.setCookie(c, "", time.Unix(0, 0))
	if s.sso == nil {
		return c.SendStatus(http.StatusNoContent)
	}
	s.askForAccount(c, s.ops.Now().Unix())

	if session, ok := s.cachedSession(c); ok && session.Person != "" {
		ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
		defer cancel()
		if err := s.ops.IAM.SignOut(ctx, session.Person, session.Expires); err != nil {
			return err
		}
	}
	return c.SendStatus(http.StatusNoContent)
}

func (s *Server) askForAccount(c *fiber.Ctx, signedOutUnix int64) {
	s.setProviderCookie(c, signedOutSuffix, strconv.FormatInt(signedOutUnix, 10), s.ops.Now().Add(signedOutLifetime))
}

// lastSignOut reads the cookie of askForAccount.
func lastSignOut(c *fiber.Ctx) (at time.Time, found bool) {
	seconds, err := strconv.ParseInt(c.Cookies(cookieName(c)+signedOutSuffix), 10, 64)
	return time.Unix(seconds, 0), err == nil
}

// isSignedOut reports whether the person has signed out of the session with the given expiry.
func isSignedOut(record *catalog.Key, expires time.Time) bool {
	return slices.Contains(record.Person().SignedOut, expires.Unix())
}

// newSessionExpiry returns an expiry that identifies no session that the person has signed out of.
func (s *Server) newSessionExpiry(record *catalog.Key) time.Time {
	expires := s.ops.Now().Add(console.SessionLifetime)
	for isSignedOut(record, expires) {
		expires = expires.Add(-time.Second)
	}
	return expires
}
