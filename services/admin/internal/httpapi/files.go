package httpapi

import (
	"cmp"
	"context"
	"crypto/subtle"
	"crypto/tls"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/internal/connlimit"
	"hangar.example/hangar.git/services/admin/internal/console"
	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/forward"
	"hangar.example/hangar.git/shared/domain/fault"
)

// forwardedHeaders are the headers of the browser's request that reach the gateway.
var forwardedHeaders = []string{fiber.HeaderContentType, fiber.HeaderRange, fiber.HeaderUserAgent, console.ChecksumHeader, fiber.HeaderIfMatch, fiber.HeaderIfNoneMatch}

// expectAbove is the body size above which a request uses "Expect: 100-continue", so that the
// gateway authorizes the request before the body is sent.
const expectAbove = 64 << 10

// forwardS3 serves /console/s3?bucket=&key=&query=. It signs the request with the session's access
// key and streams the request to a gateway, so that the browser needs no other origin. The bucket
// and the object key are query parameters because browsers and proxies normalize paths. No part of
// the browser's request influences which host is contacted.
func (s *Server) forwardS3(c *fiber.Ctx) error {
	c.Response().Header.Del(fiber.HeaderAccessControlAllowOrigin)
	session, err := s.fileSession(c)
	if err != nil {
		return err
	}

	body := newRequestBody(c)
	defer body.finish()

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

	r, err := s.s3Request(c, credentials, body)
	if err != nil {
		return err
	}

	release, err := s.transfers.acquire(cmp.Or(session.Person, k.Parent, k.ID))
	if err != nil {
		return err
	}

	unprotect := connlimit.Protect(c.Context().Conn())
	done := func() { unprotect(); release() }
	resp, err := s.sendToGateway(ctx, r, s.browser(c)) //nolint:bodyclose // fasthttp closes the responseBody
	if err != nil {
		done()
		return err
	}

	for name, values := range console.ResponseHeader(resp.Header, c.Query("key"), c.Query("preview")) {
		c.Set(name, strings.Join(values, ","))
	}
	length := int(resp.ContentLength)
	if int64(length) != resp.ContentLength { // 2 GiB or more on a 32-bit machine
		length = -1
	}

	c.Status(resp.StatusCode)
	c.Context().SetBodyStream(&responseBody{resp.Body, c.Context().Conn(), s.stillValid(session, k), done}, length)
	return nil
}

// fileSession is like Server.session, but also accepts the session's URL token for reads, because
// images, media and downloads cannot send the console's header. The session cookie alone is not
// enough, because browsers also send the cookie for pages on other ports of this host, such as
// bucket websites.
//
// The session of an access key needs no catchUp, because the gateway enforces its revocation as for any
// S3 client. Its transfers therefore continue while the control state is unavailable.
func (s *Server) fileSession(c *fiber.Ctx) (session console.Session, err error) {
	session, ok := s.cachedSession(c)
	if !ok || session.Kind != console.ByKey || session.Person != "" {
		if session, err = s.confirmedSession(c); err != nil {
			return console.Session{}, err
		}
	}
	if c.Get(consoleHeader) != "" {
		return session, nil
	}

	want := session.URLToken(s.secretOf(session))
	if c.Method() != http.MethodGet || subtle.ConstantTimeCompare([]byte(c.Query("token")), []byte(want)) != 1 {
		return console.Session{}, sessionEnded
	}
	return session, nil
}

// s3Request builds the signed request for the gateway.
func (s *Server) s3Request(c *fiber.Ctx, credentials console.Credentials, body *requestBody) (*http.Request, error) {
	query, err := url.ParseQuery(c.Query("query"))
	if err != nil {
		return nil, invalid("the parameter query is not a query string")
	}

	a := console.S3Request{Method: c.Method(), Bucket: c.Query("bucket"), Key: c.Query("key"), Query: map[string]string{}, CRC32: c.Get(console.ChecksumHeader)}
	if strings.Contains(a.Bucket, "/") || a.Bucket == "" && (a.Key != "" || a.Method != http.MethodGet) {
		return nil, invalid("the parameter bucket is not a bucket name")
	}

	for name := range query {
		a.Query[name] = query.Get(name)
	}
	ctx := context.Background() // a transfer may take any time; its connections have stall timeouts
	link, err := console.Presign(ctx, "http://"+forward.Host, s.ops.View().Cluster.Region, "", credentials, a, s.ops.Now())
	if err != nil {
		return nil, err
	}

	r, err := http.NewRequestWithContext(ctx, a.Method, link, nil)
	if err != nil {
		return nil, err
	}

	for _, name := range forwardedHeaders {
		if value := c.Get(name); value != "" {
			r.Header.Set(name, value)
		}
	}

	for _, name := range console.StoredHeaders {
		if value := c.Get(console.StoredPrefix + name); value != "" {
			r.Header.Set(name, value)
		}
	}

	if n := c.Request().Header.ContentLength(); n > 0 || n == -1 {
		r.Body, r.ContentLength = body, int64(n)
		if n == -1 || n > expectAbove {
			r.Header.Set(fiber.HeaderExpect, "100-continue")
		}
	}
	return r, nil
}

// sendToGateway sends a request to a gateway. ctx bounds only the connection attempts.
func (s *Server) sendToGateway(ctx context.Context, r *http.Request, client forward.Client) (*http.Response, error) {
	conn, err := s.ops.DialGateway(ctx)
	if err != nil {
		return nil, err
	}
	r.Header.Set(fiber.HeaderXForwardedFor, client.Addr.String()) // gateways wait longer for a proxy to read
	resp, err := conn.Do(r, client)
	if err != nil {
		s.ops.Fleet.Refresh(ctx, fleet.Recent) // a gateway that has restarted has a new secret, which the next request needs
		return nil, fault.New(fault.Indeterminate, "the request to the gateway failed, try again: %v", err)
	}
	return resp, nil
}

// browser describes the client of a request, also behind trusted proxies.
func (s *Server) browser(c *fiber.Ctx) forward.Client {
	client := forward.Client{Addr: s.clientAddr(c)}
	peer, _ := netip.AddrFromSlice(c.Context().RemoteIP())
	if proto := c.Get(fiber.HeaderXForwardedProto); proto != "" && s.proxies.Contains(peer.Unmap()) {
		client.Secure = strings.EqualFold(proto, "https")
	} else if state := c.Context().TLSConnectionState(); state != nil {
		client.Secure = true
		client.TLSVersion = strings.TrimPrefix(tls.VersionName(state.Version), "TLS ")
	}
	return client
}

// stillValid returns a check that fails once the access key of a running download has expired, has
// been revoked, or has a changed scope.
func (s *Server) stillValid(session console.Session, k *catalog.Key) func() bool {
	var checked *control.View
	secret := s.secretOf(session)
	return func() bool {
		if v := s.ops.View(); v != checked {
			now := keyOfSession(v, session)
			if now == nil || now.Secret != k.Secret || k.Token != nil && !slices.Equal(now.Token.Scope, k.Token.Scope) {
				return false
			}
			if secret == "" || s.secretOf(session) != secret {
				return false
			}
			checked, k = v, now
		}
		return !k.Expired(s.ops.Now())
	}
}
