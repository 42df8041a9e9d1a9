package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/services/admin/internal/auditor"
	"hangar.example/hangar.git/services/admin/internal/console"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/rows/audit"
)

// maxLinks is how many presigned URLs one request may ask for.
const maxLinks = 1000

var noFileScope = &apiError{http.StatusForbidden, "AccessDenied", "this admin token has no access to files: its scope needs " + catalog.ScopeReadObjects}

// sign makes presigned URLs for the public address of S3.
func (s *Server) sign(c *fiber.Ctx) error {
	session, err := s.session(c)
	if err != nil {
		return err
	}

	var requests []console.S3Request
	if err := readJSON(c, &requests); err != nil {
		return err
	}
	if len(requests) > maxLinks {
		return invalid("too many presigned URLs in one request")
	}

	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()

	k, err := s.signingKey(ctx, c, session)
	if err != nil {
		return err
	}

	credentials, err := s.credentialsOf(session, k)
	if err != nil {
		return err
	}

	links := make([]string, len(requests))
	for i, a := range requests {
		origin, endpoint := c.Protocol()+"://"+c.Hostname(), s.s3Endpoint(c)
		if a.Seconds != 0 { // a URL for sharing is not bound to the console's origin
			origin = ""
			endpoint = cmp.Or(a.Endpoint, endpoint)
		}
		if k.Token != nil && k.Expiration != nil {
			a.Seconds = min(cmp.Or(a.Seconds, console.DefaultSeconds), max(1, int(k.Expiration.Sub(s.ops.Now())/time.Second)))
		}
		if links[i], err = console.Presign(ctx, endpoint, s.ops.View().Cluster.Region, origin, credentials, a, s.ops.Now()); err != nil {
			return err
		}
	}

	if k.Token != nil {
		s.auditLinks(ctx, c, k, requests)
	}
	c.Set(fiber.HeaderCacheControl, "no-store")
	return c.JSON(links)
}

// auditLinks records an administrator's presigned URLs, with one entry per bucket.
func (s *Server) auditLinks(ctx context.Context, c *fiber.Ctx, k *catalog.Key, requests []console.S3Request) {
	objects := map[string][]audit.Object{}
	for _, a := range requests {
		objects[a.Bucket] = append(objects[a.Bucket], audit.Object{Key: a.Key, Version: a.Query["versionId"]})
	}
	for bucket, list := range objects {
		e := audit.Entry{Operation: "PresignURL", Bucket: bucket, Objects: list, Actor: audit.Actor{Token: k.Token.ID, Name: k.Name}}
		_, entry := s.beginConsoleEntry(ctx, c, e)
		if b := s.ops.View().Resolve(nil, bucket); b != nil {
			entry.About(b.ID)
		}
		endEntry(ctx, entry, nil)
	}
}

func (s *Server) beginConsoleEntry(ctx context.Context, c *fiber.Ctx, e audit.Entry) (context.Context, *auditor.Request) {
	from := s.anonymousActor(c)
	e.Via, e.Address, e.Agent = audit.ViaConsole, from.Address, from.Agent
	s.namePerson(c, &e.Actor)
	return s.auditor.Begin(ctx, e)
}

// signingKey returns the access key for the S3 requests of a session. For a session of the
// configured admin token, signingKey creates the stored token with catalog.FileTokenID if that
// token is missing.
func (s *Server) signingKey(ctx context.Context, c *fiber.Ctx, session console.Session) (*catalog.Key, error) {
	if session.Kind == console.ByConfigured && !s.hasFileToken() {
		operation := "CreateAdminToken"
		if s.ops.View().Token(catalog.FileTokenID) != nil {
			operation = "UpdateAdminToken"
		}
		ctx, entry := s.beginConsoleEntry(ctx, c, audit.Entry{Operation: operation, Actor: audit.Actor{Name: catalog.ConfiguredTokenName}})
		err := s.ensureFileToken(ctx)
		endEntry(ctx, entry, err)
		if err != nil {
			return nil, err
		}
	}

	k := keyOfSession(s.ops.View(), session)
	if k == nil {
		return nil, noFileScope
	}
	return k, nil
}

// keyOfSession returns the access key that signed in, or the key derived from the admin token; nil if there is none.
func keyOfSession(v *control.View, session console.Session) *catalog.Key {
	switch session.Kind {
	case console.ByKey:
		return v.Key(session.ID)
	case console.ByToken:
		return v.TokenKey(control.TokenKeyID(session.ID))
	case console.ByConfigured:
		return v.TokenKey(control.TokenKeyID(catalog.FileTokenID))
	}
	return nil
}
