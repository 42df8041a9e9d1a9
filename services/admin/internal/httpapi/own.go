package httpapi

import (
	"context"
	"fmt"
	"time"

	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/services/admin/internal/console"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/rows/audit"
)

// ownRoutes registers the requests by which people manage their own keys and share links.
func (s *Server) ownRoutes() {
	s.app.Get(consolePath+"own", s.listOwn)
	s.app.Post(consolePath+"own/key", serveOwn(s, "CreateOwnKey", createOwnKey))
	s.app.Post(consolePath+"own/key/revoke", serveOwn(s, "RevokeOwnKey", revokeOwnKey))
	s.app.Post(consolePath+"own/link", serveOwn(s, "CreateShareLink", createLink))
	s.app.Post(consolePath+"own/link/sign", serveOwn(s, "SignShareLink", signLink))
	s.app.Post(consolePath+"own/link/revoke", serveOwn(s, "RevokeShareLink", revokeLink))
}

// ownCall is a request of a single sign-on session.
type ownCall struct {
	call
	session console.Session
	record  *catalog.Key
}

func (s *Server) admitPerson(c *fiber.Ctx) (none ownCall, _ error) {
	session, err := s.session(c)
	if err != nil {
		return none, err
	}
	record := s.ops.View().Key(session.Person)
	if record.Person() == nil {
		return none, invalid("own keys and links need single sign-on")
	}
	// New credentials get the generation of this record, which must not be newer than the session's.
	if _, valid := s.cachedSession(c); !valid {
		return none, sessionEnded
	}

	c.Set(fiber.HeaderCacheControl, "no-store")
	return ownCall{call{Ctx: c, s: s}, session, record}, nil
}

// serveOwn returns the handler of a change, which is audited with its body.
func serveOwn[In, Out any](s *Server, operation string, do func(ownCall, In) (Out, error)) fiber.Handler {
	return func(c *fiber.Ctx) error {
		own, err := s.admitPerson(c)
		if err != nil {
			return err
		}
		var in In
		if err := readJSON(c, &in); err != nil {
			return err
		}

		ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
		defer cancel()
		own.ctx = ctx

		// The entry omits the changes of the record, which would repeat all links of the person.
		_, own.entry = s.beginConsoleEntry(ctx, c, audit.Entry{Operation: operation, Actor: audit.Actor{Key: own.record.ID, Name: own.record.Name}})
		own.entry.Input(in)
		out, err := do(own, in)
		endEntry(ctx, own.entry, err)
		if err != nil {
			return err
		}
		return c.JSON(out)
	}
}

// choiceTime is how long an offered duration remains acceptable.
const choiceTime = 5 * time.Minute

// ownCredentials is the response of listOwn.
type ownCredentials struct {
	Keys  []adminv2.OwnKey    `json:"keys"`
	Links []adminv2.ShareLink `json:"links"`
	// MaxSeconds is the longest life of a key or link that is created within choiceTime.
	MaxSeconds int64 `json:"maxSeconds"`
	// Available is always true. The console of release 1.3 reads it during an upgrade.
	Available bool `json:"available"`
}

func (s *Server) listOwn(c *fiber.Ctx) error {
	own, err := s.admitPerson(c)
	if err != nil {
		return err
	}
	return c.JSON(ownCredentials{
		Keys: s.describeOwnKeys(own.record), Links: s.describeLinks(own.record),
		MaxSeconds: own.maxSeconds(s.ops.Now().Add(choiceTime)), Available: true,
	})
}

// maxSeconds returns the longest life that the operator, the person's record and the role allow.
func (c ownCall) maxSeconds(now time.Time) int64 {
	v := c.s.ops.View()
	end := c.session.Expires
	if seconds := v.PeopleSettings().LifetimeSeconds; seconds > 0 {
		end = now.Add(time.Duration(seconds) * time.Second)
	}
	if role := keyOfSession(v, c.session); role != nil {
		end = earliest(end, role.Expiration)
	}
	return int64(earliest(end, c.record.Expiration).Sub(now) / time.Second)
}

// expiry returns the end of a key or link with the given life. It refuses a life that would not hold.
func (c ownCall) expiry(seconds int64) (time.Time, error) {
	now := c.s.ops.Now().UTC()
	if most := c.maxSeconds(now); seconds < 1 || seconds > most {
		return now, invalid(fmt.Sprintf("Choose a duration of at most %s. The operator sets this limit.", time.Duration(most)*time.Second))
	}
	return now.Add(time.Duration(seconds) * time.Second), nil
}

// ownID is the body of a revocation.
type ownID struct {
	ID string `json:"id"`
}
