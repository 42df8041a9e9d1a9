package httpapi

import (
	"context"
	"fmt"
	"slices"

	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/services/admin/internal/console"
	"hangar.example/hangar.git/services/admin/internal/sso"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
)

// parent is the credential or person from which a console session is derived.
type parent struct {
	// secret changes with the parent's generation. It is empty while the parent is unusable.
	secret   string
	sessions catalog.Sessions
}

// parentOf looks up the parent of a session.
func (s *Server) parentOf(v *control.View, session console.Session) parent {
	now := s.ops.Now()
	switch {
	case session.Person != "":
		return s.personAsParent(v, session)
	case session.Kind == console.ByConfigured:
		return parent{fmt.Sprintf("%x", s.adminToken), v.SignIns().Configured}
	case session.Kind == console.ByToken:
		if t := v.Token(session.ID); t != nil && !t.Expired(now) && v.SessionSecret(t) != "" {
			// Every node and every backup has the token's record, so that alone must not sign a session.
			return parent{v.SessionSecret(t) + " " + s.sessionKey(), t.Sessions}
		}
	case session.Kind == console.ByKey:
		if k, principal := v.UsableKey(session.ID, now); k != nil {
			secret := fmt.Sprintf("%s %d", k.Secret, k.Generation())
			if k.Parent != "" {
				secret = catalog.BindSecret(secret, principal.Rotations)
			}
			return parent{secret, k.Sessions}
		}
	}
	return parent{}
}

// personAsParent is parentOf for single sign-on. The session is valid only while the person has its role.
func (s *Server) personAsParent(v *control.View, session console.Session) parent {
	hasRole := slices.ContainsFunc(s.sso.Roles(v, session.Person), func(r sso.Role) bool { return r.Kind == session.Kind && r.ID == session.ID })
	role := s.parentOf(v, console.Session{Kind: session.Kind, ID: session.ID})
	if !hasRole || role.secret == "" {
		return parent{}
	}
	record := v.Key(session.Person)
	return parent{fmt.Sprintf("%s %d %s", role.secret, record.Generation(), s.sessionKey()), record.Person().Sessions}
}

// secretOf returns the secret that signs a session or a sign-in link, or "" if that has ended.
func (s *Server) secretOf(session console.Session) string {
	if session.Kind == console.ByTicket && session.Person == "" {
		return s.ticketSecret(session)
	}

	v := s.ops.View()
	p := s.parentOf(v, session)
	if p.sessions.IsSignedOut(session.Expires) {
		return ""
	}
	return catalog.BindSecret(catalog.BindSecret(p.secret, p.sessions.Epoch), v.Cluster.Incarnation)
}

// withExpiry gives a new session its expiry, which also identifies it.
func (s *Server) withExpiry(session console.Session) console.Session {
	p := s.parentOf(s.ops.View(), session)
	session.Expires = p.sessions.UnusedExpiry(s.ops.Now().Add(console.SessionLifetime))
	return session
}

func (s *Server) startSession(c *fiber.Ctx, session console.Session) {
	session = s.withExpiry(session)
	s.setCookie(c, session.Encode(s.secretOf(session)), session.Expires)
}

// endSession records a sign-out with the session's parent, and waits until all live processes have it.
func (s *Server) endSession(ctx context.Context, session console.Session) (err error) {
	var rev catalog.Revision
	now := s.ops.Now()
	switch {
	case session.Person != "":
		_, rev, err = s.ops.Store.UpdateKey(ctx, session.Person, func(k *catalog.Key) error {
			if k.Person() == nil {
				return catalog.NoSuchKey(k.ID)
			}
			k.Person().SignOut(session.Expires, now)
			return nil
		})
	case session.Kind == console.ByKey:
		_, rev, err = s.ops.Store.UpdateKey(ctx, session.ID, func(k *catalog.Key) error {
			k.Sessions.SignOut(session.Expires, now)
			return nil
		})
	case session.Kind == console.ByToken:
		_, rev, err = s.ops.Store.UpdateToken(ctx, session.ID, func(t *catalog.Token) error {
			t.Sessions.SignOut(session.Expires, now)
			return nil
		})
	default:
		rev, err = s.ops.Store.UpdateSignIns(ctx, func(r *catalog.SignIns) error {
			r.Configured.SignOut(session.Expires, now)
			return nil
		})
	}
	_, err = s.ops.Done(ctx, rev, err)
	return err
}
