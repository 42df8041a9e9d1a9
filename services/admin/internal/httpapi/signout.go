package httpapi

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/gofiber/fiber/v2"
)

// The session at the provider outlasts a sign-out if the provider has no sign-out page, or the person
// does not confirm there. A cookie therefore makes the next sign-in ask for an account. Its value is the
// time of the sign-out in Unix seconds, or 0 after a refusal.
const (
	signedOutSuffix = "-signed-out"
	// signedOutLifetime is the longest that browsers keep a cookie.
	signedOutLifetime = 400 * 24 * time.Hour
)

var signOutUnrecorded = &apiError{http.StatusServiceUnavailable, "ServiceUnavailable",
	"This browser is signed out. A copy of its cookie would work until the session expires, because the control state is unavailable."}

// logout removes the session cookie, and ends the session for any copy of that cookie.
func (s *Server) logout(c *fiber.Ctx) error {
	session, err := s.confirmedSession(c)
	s.setCookie(c, "", time.Unix(0, 0))
	if s.sso != nil {
		s.askForAccount(c, s.ops.Now().Unix())
	}
	if errors.Is(err, sessionEnded) {
		return c.SendStatus(http.StatusNoContent)
	}

	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	if err == nil {
		err = s.endSession(ctx, session)
	}
	if err != nil {
		s.log.WarnContext(ctx, "cannot record a sign-out", "error", err)
		return signOutUnrecorded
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
