package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/services/admin/internal/console"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// The session at the provider outlasts a sign-out if the provider has no sign-out page, or the person
// does not confirm there. A cookie therefore makes the next sign-in ask for an account. Its value is the
// time of the sign-out in Unix seconds, or 0 after a refusal.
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

// logoutAtProvider redirects to the provider's sign-out page, or to the console if there is none.
func (s *Server) logoutAtProvider(c *fiber.Ctx) error {
	if s.sso == nil {
		return errNoProvider
	}
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()

	setPageHeaders(c)
	c.Set(fiber.HeaderCacheControl, "no-store")
	location, err := s.sso.SignOutURL(ctx)
	if err != nil {
		s.log.WarnContext(ctx, "cannot find the sign-out page of the identity provider", "error", err)
		return c.Status(http.StatusServiceUnavailable).SendString("The identity provider is unavailable, so you are still signed in there. Reload this page later, or clear the browser's cookies.")
	}
	return c.Redirect(cmp.Or(location, "./"), http.StatusSeeOther)
}

func (s *Server) askForAccount(c *fiber.Ctx, signedOutUnix int64) {
	s.setProviderCookie(c, signedOutSuffix, strconv.FormatInt(signedOutUnix, 10), s.ops.Now().Add(signedOutLifetime))
}

// lastSignOut reads the cookie of askForAccount.
func (s *Server) lastSignOut(c *fiber.Ctx) (at time.Time, found bool) {
	seconds, err := strconv.ParseInt(c.Cookies(cookieName(c)+signedOutSuffix), 10, 64)
	if seconds > s.ops.Now().Add(time.Minute).Unix() { // the clock was ahead, and no sign-in would be late enough
		seconds = 0
	}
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
