package httpapi

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/services/admin/internal/console"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// A ticket is the credential in a one-time sign-in link. Any admin process redeems it, and records that in
// the control state. A local ticket needs no control state: it is valid only in the process that has
// issued it, and so ends with a restart.
const (
	ticketLifetime = time.Hour
	// localPrefix begins the id of a local ticket.
	localPrefix = "local-"
	// ticketProbeTimeout is how long the control state may take for a write before a ticket becomes local.
	ticketProbeTimeout = 3 * time.Second
)

var (
	errTicketInvalid = errors.New("the sign-in link is invalid, used or expired")
	ticketUnrecorded = &apiError{http.StatusServiceUnavailable, "ServiceUnavailable",
		"The use of this link cannot be recorded, because the control state is unavailable. Run hangar console again, or sign in with HANGAR_ADMIN_TOKEN."}
)

// tickets remembers the local tickets and single sign-on attempts that this process has redeemed.
type tickets struct {
	mu   sync.Mutex
	used map[string]time.Time // ticket id → expiration; guarded by mu
}

// markUsed marks a ticket as used, and reports whether it was unused before.
func (t *tickets) markUsed(id string, end, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.used == nil {
		t.used = map[string]time.Time{}
	}
	maps.DeleteFunc(t.used, func(_ string, end time.Time) bool { return now.After(end) })
	_, before := t.used[id]
	t.used[id] = end
	return !before
}

// ConsolePath returns the path of a one-time sign-in link with all permissions, for this process only.
func (s *Server) ConsolePath() string { return s.ticketPath(localPrefix + rand.Text()) }

// ticketPath returns the path of a sign-in link. The id is a random word, followed by the id of the
// token that requested the link, unless that is the configured token.
func (s *Server) ticketPath(id string) string {
	ticket := console.Session{Kind: console.ByTicket, ID: id, Expires: s.ops.Now().Add(ticketLifetime)}
	return consolePath + "enter?ticket=" + ticket.Encode(s.ticketSecret(ticket))
}

// issuerOf returns the session that a ticket starts.
func issuerOf(ticket console.Session) console.Session {
	if _, tokenID, ok := strings.Cut(ticket.ID, " "); ok {
		return console.Session{Kind: console.ByToken, ID: tokenID}
	}
	return console.Session{Kind: console.ByConfigured}
}

func (s *Server) ticketSecret(ticket console.Session) string {
	secret := s.secretOf(issuerOf(ticket))
	if secret != "" && strings.HasPrefix(ticket.ID, localPrefix) {
		return secret + " " + s.localSecret
	}
	return secret
}

func createConsoleLink(c call, _ nothing) (adminv2.ConsoleLink, error) {
	if c.token == nil {
		return adminv2.ConsoleLink{Path: c.s.configuredTicketPath()}, nil
	}
	return adminv2.ConsoleLink{Path: c.s.ticketPath(rand.Text() + " " + c.token.ID)}, nil
}

// configuredTicketPath returns a sign-in link of the configured token, which must also work during an outage.
func (s *Server) configuredTicketPath() string {
	ctx, cancel := context.WithTimeout(context.Background(), ticketProbeTimeout)
	defer cancel()
	if err := s.prober().Probe(ctx); err != nil {
		s.log.WarnContext(ctx, "the sign-in link works only in this admin process, because the control state cannot be written", "error", err)
		return s.ConsolePath()
	}
	return s.ticketPath(rand.Text())
}

// useTicket verifies a ticket and marks it as used. Errors: errTicketInvalid, ticketUnrecorded.
func (s *Server) useTicket(c *fiber.Ctx) (console.Session, error) {
	now := s.ops.Now()
	open := func() (console.Session, bool) {
		ticket, ok := console.Open(c.Query("ticket"), now, s.secretOf)
		return ticket, ok && ticket.Kind == console.ByTicket
	}

	ticket, ok := open()
	if strings.HasPrefix(ticket.ID, localPrefix) {
		if !ok || !s.tickets.markUsed(ticket.ID, ticket.Expires, now) {
			return console.Session{}, errTicketInvalid
		}
		return ticket, nil
	}

	if s.poll(c, ok) != nil {
		return console.Session{}, ticketUnrecorded
	}
	ticket, ok = open()
	if !ok {
		return console.Session{}, errTicketInvalid
	}
	return ticket, s.recordTicket(ticket, now)
}

// recordTicket marks a ticket as used in the control state. Errors: errTicketInvalid, ticketUnrecorded.
func (s *Server) recordTicket(ticket console.Session, now time.Time) error {
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()

	id, _, _ := strings.Cut(ticket.ID, " ")
	_, err := s.ops.Store.UpdateSignIns(ctx, func(r *catalog.SignIns) error {
		if !r.UseLink(id, ticket.Expires, now) {
			return errTicketInvalid
		}
		return nil
	})
	if err == nil || errors.Is(err, errTicketInvalid) {
		return err
	}
	s.log.WarnContext(ctx, "cannot record the use of a sign-in link", "error", err)
	return ticketUnrecorded
}

// redeemTicket signs in the holder of a one-time link. The response is a self-refreshing page and
// not a redirect, because browsers omit a SameSite=Strict cookie when a navigation starts on
// another site.
func (s *Server) redeemTicket(c *fiber.Ctx) error {
	c.Set(fiber.HeaderCacheControl, "no-store")
	c.Set("Referrer-Policy", "no-referrer")

	ticket, err := s.useTicket(c)
	switch {
	case errors.Is(err, errTicketInvalid):
		s.auditSignIn(c, console.ByTicket, "", false)
	case err != nil:
		return err
	default:
		issuer := issuerOf(ticket)
		s.auditSignIn(c, console.ByTicket, issuer.ID, true)
		s.startSession(c, issuer)
	}

	c.Set(fiber.HeaderContentType, fiber.MIMETextHTMLCharsetUTF8)
	return c.SendString(`<!DOCTYPE html><meta charset="utf-8"><meta http-equiv="refresh" content="0;url=./"><title>Hangar</title><link rel="icon" href="data:,">`)
}
