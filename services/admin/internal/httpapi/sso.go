package httpapi

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/services/admin/internal/console"
	"hangar.example/hangar.git/services/internal/openid"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/audit"
)

const (
	// attemptLifetime is how long a person may take at the provider.
	attemptLifetime = 15 * time.Minute
	attemptSuffix   = "-sso"
	// maxRedirectBytes keeps the cookie of an attempt within the limit of browsers.
	maxRedirectBytes = 1024
)

var errNoProvider = invalid("This admin process has no identity provider: set HANGAR_OIDC_ISSUER and HANGAR_OIDC_CLIENT_ID on all of them.")

// describeProvider tells the sign-in page the name of the provider, which is empty if there is none.
func (s *Server) describeProvider(c *fiber.Ctx) error {
	name := ""
	if s.sso != nil {
		name = s.sso.Name()
	}
	c.Set(fiber.HeaderCacheControl, "no-store")
	return c.JSON(fiber.Map{"name": name})
}

// startSSO returns the URL of the provider's sign-in page. The attempt is stored only in a signed
// cookie, so that any admin process can finish it, but only for this browser.
func (s *Server) startSSO(c *fiber.Ctx) error {
	if c.Get(consoleHeader) == "" {
		return accessDenied
	}
	if s.sso == nil {
		return errNoProvider
	}

	var in struct{ RedirectURL string }
	if err := readJSON(c, &in); err != nil {
		return err
	}
	redirectURL, err := s.checkRedirectURL(c, in.RedirectURL)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	pending := console.Session{Kind: console.Pending, ID: rand.Text() + " " + redirectURL, Expires: s.ops.Now().Add(attemptLifetime)}
	location, err := s.sso.Start(ctx, s.attemptOf(c, pending))
	if err != nil {
		return signInError(err)
	}

	s.setProviderCookie(c, attemptSuffix, pending.Encode(s.sessionKey()), pending.Expires)
	c.Set(fiber.HeaderCacheControl, "no-store")
	return c.JSON(fiber.Map{"location": location})
}

// checkRedirectURL returns the redirect URI of an attempt. The page proposes it, because only the
// browser knows the console's address behind a proxy. It must be on the page's own origin.
func (s *Server) checkRedirectURL(c *fiber.Ctx, proposed string) (string, error) {
	u, err := url.Parse(proposed)
	if err != nil || len(proposed) > maxRedirectBytes || !strings.HasSuffix(u.Path, openid.CallbackPath) || proposed != c.Get(fiber.HeaderOrigin)+u.EscapedPath() || u.Host == "" {
		return "", invalid("The return address is not on the site of this console. A proxy must pass the Origin header on unchanged.")
	}

	configured, err := url.Parse(cmp.Or(s.sso.RedirectURL, proposed))
	if err != nil {
		return "", err
	}
	if !strings.EqualFold(configured.Hostname(), u.Hostname()) { // the cookie would not reach the callback
		return "", invalid("Single sign-on works only at " + strings.TrimSuffix(s.sso.RedirectURL, openid.CallbackPath) + consolePath + " (HANGAR_OIDC_REDIRECT_URL).")
	}
	return configured.String(), nil
}

// attemptOf derives the secrets of an attempt, so that they never reach the cookie.
func (s *Server) attemptOf(c *fiber.Ctx, pending console.Session) openid.Attempt {
	state, redirectURL, _ := strings.Cut(pending.ID, " ")
	key := s.sessionKey()
	a := openid.Attempt{State: state, Nonce: pending.Derive(key, "nonce"), Verifier: pending.Derive(key, "verifier"), RedirectURL: redirectURL}
	a.NeedsGroups = s.ops.View().HasProviderGroups()
	a.SignedOut, a.Reauthenticate = s.lastSignOut(c)
	return a
}

// setProviderCookie uses SameSite=Lax, because the browser returns from the provider's site.
func (s *Server) setProviderCookie(c *fiber.Ctx, suffix, value string, expires time.Time) {
	c.Cookie(&fiber.Cookie{
		Name: cookieName(c) + suffix, Value: value, Path: "/", Expires: expires, HTTPOnly: true, SameSite: fiber.CookieSameSiteLaxMode, Secure: s.browser(c).Secure,
	})
}

// finishSSO serves the provider's callback. It leads only to the console, and takes no return address.
func (s *Server) finishSSO(c *fiber.Ctx) error {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()

	entry := audit.Entry{Via: audit.ViaConsole, Operation: "SignIn", Actor: s.anonymousActor(c), Input: map[string]string{"with": "openid"}, Status: http.StatusOK}
	user, err := s.redeemCode(ctx, c)
	if err == nil {
		entry.Subject = user.Subject
		entry.Person = user.Name()
		err = s.startPersonSession(ctx, c, user, &entry.Actor)
	}

	setPageHeaders(c)
	c.Set(fiber.HeaderCacheControl, "no-store")
	if err == nil {
		s.auditor.Attempt(entry)
		s.setProviderCookie(c, signedOutSuffix, "", time.Unix(0, 0))
		return c.Redirect("."+consolePath, http.StatusSeeOther)
	}

	if _, found := s.lastSignOut(c); !found { // the provider would present the refused account again
		s.askForAccount(c, 0)
	}

	failure := signInError(err)
	if failure.status >= http.StatusInternalServerError {
		s.log.ErrorContext(ctx, "single sign-on failed", "error", err)
	}
	entry.Status = failure.status
	entry.Error = failure.code
	entry.Reason = message(err)
	s.auditor.Attempt(entry)

	c.Set(fiber.HeaderContentType, fiber.MIMETextHTMLCharsetUTF8)
	return c.Status(failure.status).SendString(console.SignInFailure(failure.msg))
}

// redeemCode finishes the attempt in the request's cookie.
func (s *Server) redeemCode(ctx context.Context, c *fiber.Ctx) (*openid.Identity, error) {
	if s.sso == nil {
		return nil, errNoProvider
	}
	cookie := c.Cookies(cookieName(c) + attemptSuffix)
	if cookie == "" {
		return nil, fault.New(fault.Denied, "This browser has no sign-in in progress: it has expired, is already finished, or began at another address. Start again, with cookies allowed.")
	}
	pending, ok := console.Open(cookie, s.ops.Now(), func(console.Session) string { return s.sessionKey() })
	if !ok || pending.Kind != console.Pending {
		return nil, fault.New(fault.Denied, "The sign-in has expired, or began at an admin process with another HANGAR_ADMIN_TOKEN. Start again.")
	}

	attempt := s.attemptOf(c, pending)
	user, err := s.sso.Finish(ctx, attempt, c.Queries())
	if err != nil {
		return nil, err
	}

	s.setProviderCookie(c, attemptSuffix, "", time.Unix(0, 0))
	// Other admin processes rely on the provider, which redeems a code only once.
	if !s.tickets.markUsed(attempt.State, pending.Expires, s.ops.Now()) {
		return nil, fault.New(fault.Denied, "This sign-in is already finished (replayed state). Start again.")
	}
	return user, nil
}

// startPersonSession signs a user in with the default role, and adds that role to actor.
func (s *Server) startPersonSession(ctx context.Context, c *fiber.Ctx, user *openid.Identity, actor *audit.Actor) error {
	record, err := s.sso.SignIn(ctx, user)
	if err != nil {
		return err
	}
	roles := s.sso.Roles(s.ops.View(), record.ID)
	if len(roles) == 0 {
		return fault.New(fault.Denied, "Your access was revoked during the sign-in.")
	}

	role := roles[0]
	actor.Name = role.Name
	if role.Kind == console.ByToken {
		actor.Token = role.ID
	} else {
		actor.Key = role.ID
	}
	return s.setPersonCookie(c, s.withExpiry(console.Session{Kind: role.Kind, ID: role.ID, Person: record.ID}))
}

// signInError returns the error that the person sees.
func signInError(err error) *apiError {
	e, ok := errors.AsType[*openid.Error](err)
	switch {
	case !ok:
		return classify(err)
	case e.Failure == openid.Unreachable:
		return &apiError{http.StatusServiceUnavailable, "ServiceUnavailable", e.Message + " The operator can still sign in with hangar console."}
	}
	return &apiError{http.StatusForbidden, "AccessDenied", e.Message}
}
