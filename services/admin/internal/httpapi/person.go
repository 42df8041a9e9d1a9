package httpapi

import (
	"context"
	"net/http"
	"time"

	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/services/admin/internal/console"
	"hangar.example/hangar.git/services/admin/internal/sso"
	"hangar.example/hangar.git/services/internal/access"
	sts "hangar.example/hangar.git/services/internal/session"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/rows/audit"
)

var sessionEnded = &apiError{http.StatusForbidden, "AccessDenied", "the session has ended: reload the console and sign in"}

func (s *Server) setPersonCookie(c *fiber.Ctx, session console.Session) error {
	secret := s.secretOf(session)
	if secret == "" || session.Person == "" {
		return &apiError{http.StatusForbidden, "AccessDenied", "you do not have this role"}
	}
	s.setCookie(c, session.Encode(secret), session.Expires)
	return nil
}

// switchRole changes the role of a single sign-on session, without extending the session.
func (s *Server) switchRole(c *fiber.Ctx) error {
	session, err := s.session(c)
	if err != nil {
		return err
	}
	var role sso.Role
	if err := readJSON(c, &role); err != nil {
		return err
	}

	session.Kind = role.Kind
	session.ID = role.ID
	if err := s.setPersonCookie(c, session); err != nil {
		return err
	}
	return c.SendStatus(http.StatusNoContent)
}

// namePerson adds the person of the request's session, if there is one, to an audit entry.
func (s *Server) namePerson(c *fiber.Ctx, actor *audit.Actor) {
	if c.Get(consoleHeader) == "" {
		return
	}
	session, ok := s.cachedSession(c)
	if p := s.ops.View().Key(session.Person).Person(); ok && p != nil {
		actor.Subject = p.Subject
		actor.Person = p.Name
	}
}

// credentialsOf returns the credentials for the S3 requests of a session with the signing key k. A
// person gets the same temporary credentials as from AssumeRoleWithWebIdentity, which expire with
// the session.
func (s *Server) credentialsOf(session console.Session, k *catalog.Key) (console.Credentials, error) {
	if session.Person == "" {
		return console.Credentials{AccessKeyID: k.ID, SecretAccessKey: k.Secret}, nil
	}
	record := s.ops.View().Key(session.Person)
	if record.Person() == nil {
		return console.Credentials{}, sessionEnded
	}
	return s.personCredentials(record, k, session.Expires, "")
}

// personCredentials issues temporary credentials for a person who acts as k. With a linkID, they also
// end with that share link.
func (s *Server) personCredentials(record, k *catalog.Key, expires time.Time, linkID string) (console.Credentials, error) {
	if err := s.ops.View().CheckSecret(k.Secret); err != nil {
		return console.Credentials{}, err
	}

	ref := access.RefTo(record)
	ref.Link = linkID
	made, err := sts.Issue(sts.Grant{
		Parent: k.ID, Generation: k.Generation(), Incarnation: s.ops.View().Cluster.Incarnation,
		Name: "console", Expires: earliest(expires, k.Expiration, record.Expiration),
		User: sts.User{Subject: record.Person().Subject, Person: record.Person().Name}, Record: ref,
	}, k.Secret)
	return console.Credentials{AccessKeyID: made.KeyID, SecretAccessKey: made.Secret, SessionToken: made.Token, CanExpire: true, Expires: made.Expires}, err
}

// earliest returns the first of several expirations, of which nil means never.
func earliest(first time.Time, others ...*time.Time) time.Time {
	for _, t := range others {
		if t != nil {
			first = catalog.Earlier(first, *t)
		}
	}
	return first
}

// issueCredentials gives a person temporary credentials for S3 clients.
func (s *Server) issueCredentials(c *fiber.Ctx) error {
	session, err := s.session(c)
	if err != nil {
		return err
	}
	// An administrator's file requests must pass through the console, where they are always audited.
	if session.Person == "" || session.Kind != console.ByKey {
		return invalid("temporary credentials need single sign-on, and a role that is not an admin token")
	}

	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	k, err := s.signingKey(ctx, c, session)
	if err != nil {
		return err
	}
	made, err := s.credentialsOf(session, k)
	if err != nil {
		return err
	}

	entry := audit.Entry{Via: audit.ViaConsole, Operation: "GetTemporaryCredentials", Actor: s.anonymousActor(c), Status: http.StatusOK}
	entry.Key = k.ID
	entry.Name = k.Name
	s.namePerson(c, &entry.Actor)
	s.auditor.Attempt(entry)

	c.Set(fiber.HeaderCacheControl, "no-store")
	return c.JSON(fiber.Map{"accessKeyId": made.AccessKeyID, "secretAccessKey": made.SecretAccessKey, "sessionToken": made.SessionToken, "expiration": made.Expires})
}
