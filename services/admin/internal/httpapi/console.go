package httpapi

import (
	"cmp"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"encoding/json"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/services/admin/internal/console"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/sso"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/services/internal/openid"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
)

const (
	consolePath  = "/console/"
	cookiePrefix = "hangar-console"
	// consoleHeader is sent with every request of the console's pages. Pages of other origins cannot
	// send the header, because the browser's CORS preflight would fail.
	consoleHeader = "X-Hangar-Console"
)

// cookieName returns a cookie name that includes the port. Browsers send cookies to all ports of a
// host, and several clusters may run on one host.
func cookieName(c *fiber.Ctx) string {
	if _, port, err := net.SplitHostPort(c.Hostname()); err == nil && strings.Trim(port, "0123456789") == "" {
		return cookiePrefix + "-" + port
	}
	return cookiePrefix
}

// console registers the web interface.
func (s *Server) console() {
	load := sync.OnceValues(console.Files) // many processes never show the console
	// All references are relative, so that a proxy can serve the console under any path.
	toConsole := func(c *fiber.Ctx) error { return c.Redirect("."+consolePath, http.StatusFound) }
	s.app.Get("/", toConsole)
	s.app.Get("/console", toConsole)
	s.app.Get(consolePath+"enter", s.redeemTicket)
	s.app.Post(consolePath+"login", s.login)
	s.app.Post(consolePath+"logout", s.logout)
	s.app.Get(consolePath+"provider-logout", s.logoutAtProvider)
	s.app.Get(consolePath+"sso", s.describeProvider)
	s.app.Post(consolePath+"sso", s.startSSO)
	s.app.Get(openid.CallbackPath, s.finishSSO)
	s.app.Post(consolePath+"role", s.switchRole)
	s.app.Post(consolePath+"credentials", s.issueCredentials)
	s.ownRoutes()
	s.app.Get(consolePath+"me", s.me)
	s.app.Post(consolePath+"sign", s.sign)
	s.app.Get(consolePath+"permissions", s.permissions)
	s.app.Post(consolePath+"preflight", s.preflight)
	s.app.All(consolePath+"s3", s.forwardS3)

	// The console of release 1.3 sends conditional requests to this path.
	s.app.All(consolePath+"s3-conditional", s.forwardS3)
	s.app.Get(consolePath+"*", func(c *fiber.Ctx) error {
		files, err := load()
		if err != nil {
			return err
		}
		f := files[c.Params("*")]
		if f == nil {
			return &apiError{http.StatusNotFound, "NotFound", "the console has no such page"}
		}
		return s.sendFile(c, f)
	})
}

func setPageHeaders(c *fiber.Ctx) {
	c.Response().Header.Del(fiber.HeaderAccessControlAllowOrigin)
	c.Set("Content-Security-Policy", console.Policy)
	c.Set("X-Content-Type-Options", "nosniff")
	c.Set("Referrer-Policy", "no-referrer")
}

func (s *Server) sendFile(c *fiber.Ctx, f *console.File) error {
	setPageHeaders(c)
	c.Set(fiber.HeaderCacheControl, "no-cache") // browsers revalidate their cached copy by its ETag
	c.Set(fiber.HeaderETag, f.ETag)
	c.Set(fiber.HeaderVary, fiber.HeaderAcceptEncoding)
	if c.Get(fiber.HeaderIfNoneMatch) == f.ETag {
		return c.SendStatus(http.StatusNotModified)
	}
	c.Set(fiber.HeaderContentType, f.Type)
	if strings.Contains(c.Get(fiber.HeaderAcceptEncoding), "gzip") {
		c.Set(fiber.HeaderContentEncoding, "gzip")
		return c.Send(f.Gzipped)
	}
	return c.Send(f.Plain)
}

// s3Endpoint returns the S3 address for presigned URLs and client configurations: the configured
// address, or else the request's host with the port of a gateway.
func (s *Server) s3Endpoint(c *fiber.Ctx) string {
	host := c.Hostname()
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	if strings.Trim(strings.ToLower(host), hostChars) != "" {
		host = "localhost"
	}

	if s.publicS3 != "" {
		return replaceWildcard(s.publicS3, host)
	}

	port := "3900"
	for _, n := range s.ops.Fleet.Cached() {
		if _, p, err := net.SplitHostPort(n.Addr); err == nil && n.Service == ops.ServiceGateway {
			port = p
		}
	}
	return c.Protocol() + "://" + net.JoinHostPort(strings.Trim(host, "[]"), port)
}

// replaceWildcard puts host into an endpoint such as https://0.0.0.0:3900. Compose knows the address
// on which it publishes S3, but not the name by which a client reaches that machine.
func replaceWildcard(endpoint, host string) string {
	u, err := url.Parse(endpoint)
	if err != nil || !net.ParseIP(u.Hostname()).IsUnspecified() {
		return endpoint
	}

	u.Host = strings.TrimSuffix(net.JoinHostPort(strings.Trim(host, "[]"), u.Port()), ":")
	return u.String()
}

// sharedS3 returns an S3 address that works from other machines. The address differs from
// s3Endpoint when the browser runs on the server and uses localhost. sharedS3 returns "" if no
// address for other machines is known.
func (s *Server) sharedS3(c *fiber.Ctx) string {
	here := s.s3Endpoint(c)
	u, err := url.Parse(here)
	if err != nil || !loopback(u.Hostname()) {
		return here
	}
	if s.publicS3 != "" { // the gateways' own addresses may be internal, as in containers
		return ""
	}

	for _, n := range s.ops.Fleet.Cached() {
		if host, port, err := net.SplitHostPort(n.Addr); err == nil && n.Service == ops.ServiceGateway && !loopback(host) {
			if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() {
				if containerID.MatchString(n.Hostname) {
					continue
				}
				host = n.Hostname
			}
			return u.Scheme + "://" + net.JoinHostPort(host, port)
		}
	}
	return ""
}

// containerID matches the default host name of a container, which other machines cannot resolve.
var containerID = regexp.MustCompile(`^[0-9a-f]{12}$`)

func loopback(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}

// hostChars are the characters allowed in the host name, which comes from an untrusted header.
const hostChars = "0123456789abcdefghijklmnopqrstuvwxyz-.:[]"

// deriveSessionKey returns a function for a secret that only admin processes know. The derivation
// is slow, so that a session cookie does not help to guess the configured admin token.
func deriveSessionKey(adminToken string) func() string {
	const iterations = 200_000
	return sync.OnceValue(func() string {
		key, err := pbkdf2.Key(sha256.New, adminToken, []byte("hangar console sessions"), iterations, sha256.Size)
		if err != nil {
			panic(err) // the parameters are constant
		}
		return hex.EncodeToString(key)
	})
}

// session returns the console session of a request from the console's own pages, checked against the
// current control state. Errors: sessionEnded, cutOff.
func (s *Server) session(c *fiber.Ctx) (console.Session, error) {
	if c.Get(consoleHeader) == "" {
		return console.Session{}, sessionEnded
	}
	return s.confirmedSession(c)
}

// confirmedSession is cachedSession after catchUp. A session of the configured token needs no
// catchUp, so that it works during an outage. Its sign-out waits for all live processes instead.
func (s *Server) confirmedSession(c *fiber.Ctx) (console.Session, error) {
	if c.Cookies(cookieName(c)) == "" {
		return console.Session{}, sessionEnded
	}
	session, plausible := s.cachedSession(c)
	if plausible && session.Kind == console.ByConfigured {
		return session, nil
	}
	if err := s.catchUp(c, plausible); err != nil {
		return console.Session{}, err
	}

	session, ok := s.cachedSession(c)
	if !ok {
		return console.Session{}, sessionEnded
	}
	return session, nil
}

// cachedSession checks the session cookie against the cached control state, which may lack a revocation.
func (s *Server) cachedSession(c *fiber.Ctx) (console.Session, bool) {
	session, ok := console.Open(c.Cookies(cookieName(c)), s.ops.Now(), s.secretOf)
	return session, ok && session.Kind != console.ByTicket
}

func (s *Server) setCookie(c *fiber.Ctx, value string, expires time.Time) {
	c.Cookie(&fiber.Cookie{
		Name: cookieName(c), Value: value, Path: "/", Expires: expires, HTTPOnly: true, SameSite: fiber.CookieSameSiteStrictMode, Secure: s.browser(c).Secure,
	})
}

type signIn struct {
	Token           string `json:"token"`
	AccessKeyID     string `json:"accessKeyId"`
	SecretAccessKey string `json:"secretAccessKey"`
}

func (s *Server) login(c *fiber.Ctx) error {
	var in signIn
	if c.Get(consoleHeader) == "" {
		return accessDenied
	}
	if err := readJSON(c, &in); err != nil {
		return err
	}

	kind, id, err := s.checkCredentials(&in)
	if kind != console.ByConfigured {
		if err := s.catchUp(c, err == nil); err != nil {
			return err
		}
		kind, id, err = s.checkCredentials(&in)
	}
	s.auditSignIn(c, kind, id, err == nil)
	if err != nil {
		return err
	}
	s.startSession(c, console.Session{Kind: kind, ID: id})
	return c.SendStatus(http.StatusNoContent)
}

// checkCredentials verifies a sign-in, and returns the kind of credential and its id.
func (s *Server) checkCredentials(in *signIn) (kind console.Kind, id string, err error) {
	v := s.ops.View()
	now := s.ops.Now()
	switch {
	case in.Token != "" && equalToken(in.Token, s.adminToken):
		return console.ByConfigured, "", nil
	case in.Token != "":
		t := v.Authenticate(in.Token, now)
		if t == nil {
			return console.ByToken, "", &apiError{http.StatusForbidden, "AccessDenied", "there is no such admin token, or it has expired"}
		}
		return console.ByToken, t.ID, nil
	}

	k, _ := v.UsableKey(in.AccessKeyID, now)
	same := k != nil && subtle.ConstantTimeCompare([]byte(k.Secret), []byte(in.SecretAccessKey)) == 1
	if !same {
		err = &apiError{http.StatusForbidden, "AccessDenied", "the access key or secret is wrong, or the key has expired"}
	}
	return console.ByKey, in.AccessKeyID, err
}

func readJSON(c *fiber.Ctx, v any) error {
	b, err := call{Ctx: c, maxBody: maxBody}.sent()
	if err != nil {
		return err
	}
	if err := json.Unmarshal(b, v); err != nil {
		return invalid("the body is not a JSON document of the expected type")
	}
	return nil
}

// identity describes the signed-in user to the console's pages.
type identity struct {
	Kind  console.Kind `json:"kind"`
	Name  string       `json:"name"`
	Scope []string     `json:"scope"`
	S3    string       `json:"s3"`
	// Operations lists the Admin API operations that the session may call.
	Operations []string `json:"operations"`
	// SandboxedHosts are the hosts on which gateways sandbox objects, because the console shares them.
	SandboxedHosts []string `json:"sandboxedHosts,omitempty"`
	// Account is the same for all sessions of one person, key or token.
	Account string `json:"account"`
	// SharedS3 is the S3 address for other machines; empty if none is known.
	SharedS3 string `json:"sharedS3"`
	Region   string `json:"region"`
	// URLToken authorizes downloads and previews together with the cookie.
	URLToken string `json:"urlToken"`
	// Expiration is when the token or key expires.
	Expiration *time.Time `json:"expiration,omitempty"`
	// Person is the name of a single sign-on user, who acts as the entry of Roles with the id Role.
	Person string     `json:"person,omitempty"`
	Role   string     `json:"role,omitempty"`
	Roles  []sso.Role `json:"roles,omitempty"`
	// Contested are the person's names that belong to another account.
	Contested []string `json:"contested,omitempty"`
	// CreateBucket is true if the access key may create buckets.
	CreateBucket bool `json:"createBucket,omitempty"`
	// Folders maps a bucket name to the object key prefixes that the access key may use. The map has
	// only the buckets that the access key cannot read in full.
	Folders map[string][]string `json:"folders,omitempty"`
}

// foldersOf returns the prefixes that an access key may use in the buckets that it cannot read in
// full.
func foldersOf(v *control.View, k *catalog.Key) map[string][]string {
	if parent := v.Key(k.Parent); parent != nil && k.Holder() != nil { // a person's own key has the folders of its role
		k = parent
	}

	parts := v.Parts(k)
	folders := map[string][]string{}
	if len(parts) == 0 {
		return nil
	}

	for b := range candidateBuckets(v, k) {
		if v.Gives(k, b.Bucket.ID, "s3:ListBucket") && v.Gives(k, b.Bucket.ID, "s3:GetObject") {
			continue
		}
		if prefixes := parts[b.Bucket.ID]; len(prefixes) > 0 && !slices.Contains(prefixes, "") && !b.Bucket.Keys[k.ID].Read {
			folders[b.Name] = prefixes
		}
	}
	return folders
}

func (s *Server) me(c *fiber.Ctx) error {
	session, err := s.session(c)
	if err != nil {
		return err
	}

	v := s.ops.View()
	me := identity{Kind: session.Kind, Name: "administrator", Scope: []string{"*"}, S3: s.s3Endpoint(c), SharedS3: s.sharedS3(c), Region: v.Cluster.Region}
	me.Account = cmp.Or(session.Person, string(session.Kind)+" "+session.ID)
	me.URLToken = session.URLToken(s.secretOf(session))
	me.Operations = s.allowedOperations(callerOf(v, session))
	me.SandboxedHosts = v.Cluster.ConsoleHosts
	switch session.Kind {
	case console.ByToken:
		if t := v.Token(session.ID); t != nil {
			me.Name = cmp.Or(t.Name, t.ID)
			me.Scope = t.Scope
			me.Expiration = t.Expiration
		}
	case console.ByKey:
		me.Scope = nil
		if k := v.Key(session.ID); k != nil {
			me.Name = cmp.Or(k.Name, k.ID)
			me.CreateBucket = access.MayCreateBucket(k, "*")
			me.Folders = foldersOf(v, k)
			me.Expiration = k.Expiration
		}
	}

	if p := v.Key(session.Person).Person(); p != nil {
		me.Person = p.Name
		me.Contested = p.Contested
		me.Role = session.ID
		me.Roles = s.sso.Roles(v, session.Person)
		me.Expiration = new(earliest(session.Expires, me.Expiration))
	}
	c.Set(fiber.HeaderCacheControl, "no-store")
	return c.JSON(me)
}
