// Package sts implements the part of AWS's Security Token Service that SDKs call. The service
// issues temporary credentials with at most the permissions of the calling access key. Users of an
// OpenID Connect provider get credentials for the access key or the policies that their token names.
package sts

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"io"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"go.opentelemetry.io/otel/attribute"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/requesttrace"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/services/internal/openid"
	"hangar.example/hangar.git/services/internal/session"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/audit"
)

const (
	account      = webapi.Account
	maxBodyBytes = 32 << 10
	// maxPolicy is the maximum length of a session policy in characters, as at AWS.
	maxPolicy    = 2048
	maxNameBytes = 64
	minSeconds   = 900
)

// lifetime is the default and the maximum duration of credentials, in seconds.
type lifetime struct{ normal, most int }

var (
	roleLifetime    = lifetime{3600, 43_200}
	sessionLifetime = lifetime{43_200, 36 * 3600}
)

// Options configures the service.
type Options struct {
	webapi.Options
	// Provider authenticates users who have no access key. The field may be nil.
	Provider *openid.Provider
	// Management stores the policies of such users.
	Management adminapi.Management
}

// Service serves the STS API.
type Service struct {
	Options
	verifier sigv4.Verifier
}

// New returns a Service. The caller must have called Fill on the options.
func New(o Options) *Service { return &Service{o, o.Verifier("sts")} }

// Asked reports whether a request without a bucket is addressed to STS. STS parameters are either
// in a form body or, from MinIO's clients, in the query.
func Asked(r *httpd.Request) bool {
	kind, _, _ := mime.ParseMediaType(r.Header("Content-Type"))
	return r.Method == http.MethodPost && (kind == "application/x-www-form-urlencoded" || strings.Contains("&"+r.RawQuery, "&Action="))
}

// AWS's error codes.
var (
	validation    = webapi.NewCode("ValidationError", http.StatusBadRequest, "The request is not valid.")
	invalidAction = webapi.NewCode("InvalidAction", http.StatusBadRequest, "Could not find operation for this version.")
	badPolicy     = webapi.NewCode("MalformedPolicyDocument", http.StatusBadRequest, "The policy document was malformed.")
	policyTooBig  = webapi.NewCode("PackedPolicyTooLarge", http.StatusBadRequest, "The session policy is too large.")
	accessDenied  = webapi.NewCode("AccessDenied", http.StatusForbidden, "You are not authorized to perform this operation.")
	internalError = webapi.NewCode("InternalFailure", http.StatusInternalServerError, "The request processing has failed because of an unknown error.")
)

var table = webapi.Table{
	Sentinels: []webapi.Sentinel{
		{Err: sigv4.ErrNoCredentials, Code: webapi.NewCode("MissingAuthenticationToken", http.StatusForbidden, "Request is missing Authentication Token")},
		{Err: sigv4.ErrInvalidAccessKeyID, Code: webapi.NewCode("InvalidClientTokenId", http.StatusForbidden, "The security token included in the request is invalid.")},
		{Err: sigv4.ErrSignatureDoesNotMatch, Code: webapi.NewCode("SignatureDoesNotMatch", http.StatusForbidden, "The request signature we calculated does not match the signature you provided.")},
		{Err: sigv4.ErrRequestTimeTooSkewed, Code: webapi.NewCode("SignatureDoesNotMatch", http.StatusForbidden, "Signature expired, or not yet current.")},
		{Err: sigv4.ErrExpiredToken, Code: webapi.NewCode("ExpiredToken", http.StatusForbidden, "The security token included in the request is expired")},
		{Err: sigv4.ErrInvalidToken, Code: webapi.NewCode("InvalidClientTokenId", http.StatusForbidden, "The security token included in the request is invalid.")},
		{Err: access.ErrNoSuchKey, Code: webapi.NewCode("InvalidClientTokenId", http.StatusForbidden, "The security token included in the request is invalid.")},
	},
	Kinds:     map[fault.Kind]webapi.Code{fault.Unavailable: webapi.NewCode("ServiceUnavailable", http.StatusServiceUnavailable, "The request has failed due to a temporary failure of the server.")},
	Otherwise: internalError,
}

// Serve answers one request.
func (s *Service) Serve(ctx context.Context, r *httpd.Request) (resp *httpd.Response) {
	start := s.Now()
	out := webapi.Outcome{Op: "Unknown", About: s.About(audit.ViaSTS, r)}
	ctx, root := requesttrace.Begin(r.StartTiming(ctx), s.Tracer, "sts", "Request")
	defer func() {
		if resp != nil { // resp is nil after a panic
			out.Status = resp.Status
			out.Took = s.Now().Sub(start)
			out.Span = root.Context()
			root.Set(attribute.String("rpc.method", out.Op))
			root.SetAccessKey(out.About.AccessKeyID())
			root.End(attribute.String("aws.request_id", r.ID), resp.Status, max(r.ContentLength, 0), int64(len(resp.Body)))
			s.Observe(out)
		}
	}()

	answer, err := s.serve(ctx, r, &out)
	if err != nil {
		e := table.Describe(err)
		if errors.Is(err, sigv4.ErrInvalidRequest) || errors.Is(err, sigv4.ErrInvalidArgument) {
			e = &webapi.Error{Code: validation, Detail: err.Error()}
		}
		s.LogFailure(ctx, r, e, err)
		out.About.Error = e.Name
		return respond(r, e.Status, errorResponse{Namespace: namespace, Type: "Sender", Code: e.Name, Message: e.Text(), RequestID: r.ID})
	}
	return respond(r, http.StatusOK, answer)
}

// actions are the supported STS actions.
var actions = []string{"AssumeRole", "AssumeRoleWithWebIdentity", "GetSessionToken", "GetCallerIdentity"}

// serve handles a request, and records its action and caller in the given Outcome.
func (s *Service) serve(ctx context.Context, r *httpd.Request, out *webapi.Outcome) (any, error) {
	body, form, err := readForm(r)
	if err != nil {
		return nil, err
	}
	if i := slices.Index(actions, form.Get("Action")); i >= 0 {
		out.Op, out.About.Writes = actions[i], actions[i] != "GetCallerIdentity"
	}
	if form.Get("Action") == "AssumeRoleWithWebIdentity" {
		return s.assumeWithWebIdentity(ctx, r, form, &out.About)
	}

	k, held, err := s.caller(ctx, r, body, access.STSOperation(out.Op))
	if err != nil {
		return nil, err
	}

	s.authenticated(&out.About, k)
	if held != nil {
		out.About.User = held.User
	}

	switch action := form.Get("Action"); action {
	case "AssumeRole":
		return s.assumeRole(r, form, k, held)
	case "GetSessionToken":
		return s.sessionToken(r, form, k)
	case "GetCallerIdentity":
		return callerIdentity{Namespace: namespace, ARN: arnOf(k, held), Account: account, UserID: k.ID, RequestID: r.ID}, nil
	default:
		return nil, webapi.Fail(invalidAction, "Could not find operation %.64s for version %.16s", action, form.Get("Version"))
	}
}

// authenticated records that a request uses the access key k.
func (s *Service) authenticated(about *webapi.About, k *catalog.Key) {
	about.Key, about.Identity = k, (&sigv4.Identity{KeyID: k.ID})
	if s.Used != nil {
		s.Used(k.ID, k.Generation())
	}
}

func readForm(r *httpd.Request) (body []byte, form url.Values, err error) {
	if r.Body != nil {
		if body, err = io.ReadAll(io.LimitReader(r.Body, maxBodyBytes+1)); err != nil {
			return nil, nil, err
		}
	}
	if len(body) > maxBodyBytes {
		return nil, nil, webapi.Fail(validation, "The request has more than %d bytes.", maxBodyBytes)
	}

	text, what := string(body), "body"
	if text == "" {
		text, what = r.RawQuery, "query"
	}
	if form, err = url.ParseQuery(text); err != nil {
		return nil, nil, webapi.Fail(validation, "The %s is not a valid URL-encoded form.", what)
	}
	return body, form, nil
}

// caller authorizes a request, and returns its access key and its session token, if any. For
// STS, SDKs sign the hash of the body without sending it as a header.
func (s *Service) caller(ctx context.Context, r *httpd.Request, body []byte, op access.STSOperation) (*catalog.Key, *session.Token, error) {
	const hashHeader = "x-amz-content-sha256"
	signed := sigv4.Request{Method: r.Method, RawPath: r.RawPath, RawQuery: r.RawQuery, Host: r.Host, HTTP10: !r.Chunks}
	for _, f := range r.Headers {
		if !strings.EqualFold(f.Name, hashHeader) {
			signed.Headers = append(signed.Headers, sigv4.Header(f))
		}
	}

	sum := sha256.Sum256(body)
	signed.Headers = append(signed.Headers, sigv4.Header{Name: hashHeader, Value: hex.EncodeToString(sum[:])})
	id, err := s.Identify(ctx, s.View(), func() (*sigv4.Identity, error) { return s.verifier.Verify(&signed) })
	if err != nil {
		return nil, nil, err
	}

	keyID := id.KeyID
	var held *session.Token
	if id.Token != "" {
		if held, err = session.Read(id.Token); err != nil {
			return nil, nil, err
		}
		keyID = held.Parent
	}

	k, err := access.Key(s.View(), keyID, s.Now())
	if err != nil {
		return nil, nil, err
	}
	caller := access.Caller{Key: cmp.Or(s.View().Key(k.Parent), k), ServiceAccount: k.Parent != "", Temporary: held != nil}
	if _, err := access.Authorize(caller, op); err != nil {
		return nil, nil, webapi.Fail(accessDenied, "%s.", access.Reason(err))
	}

	who, err := s.Who(id)
	if err != nil {
		return nil, nil, err
	}

	// The secret may have been rotated since the signature was checked.
	if k = withSecret(k, who.Secret, s.Now()); k.Secret != who.Secret {
		return nil, nil, sigv4.ErrSignatureDoesNotMatch
	}
	return k, held, nil
}

// withSecret returns the access key k as it applies to a caller that signed with the given secret.
// If the secret was rotated and is in its grace period, the returned key and its sessions expire at
// the end of that period.
func withSecret(k *catalog.Key, secret string, now time.Time) *catalog.Key {
	for _, s := range k.ValidSecrets(now)[1:] {
		if s.Text == secret {
			former := *k
			former.Secret, former.Expiration = s.Text, &s.Until
			former.Rotations -= k.Generation() - s.Generation
			return &former
		}
	}
	return k
}

func arnOf(k *catalog.Key, held *session.Token) string {
	if held != nil && held.Name != "" {
		return "arn:aws:sts::" + account + ":assumed-role/" + k.ID + "/" + held.Name
	}
	return "arn:aws:iam::" + account + ":user/" + k.ID
}

// assumeRole issues credentials for the caller's own access key, optionally restricted by a session
// policy. Hangar has no roles, so RoleArn is ignored.
func (s *Service) assumeRole(r *httpd.Request, form url.Values, k *catalog.Key, held *session.Token) (any, error) {
	name, err := sessionName(form, "assumed-role")
	if err != nil {
		return nil, err
	}
	c, err := s.issue(form, k, held, session.Grant{Name: name}, roleLifetime)
	if err != nil {
		return nil, err
	}
	return assumedRole{Namespace: namespace, Credentials: c, ARN: arnOf(k, &session.Token{Grant: session.Grant{Name: name}}), ID: k.ID + ":" + name, RequestID: r.ID}, nil
}

func (s *Service) sessionToken(r *httpd.Request, form url.Values, k *catalog.Key) (any, error) {
	form.Del("Policy")
	c, err := s.issue(form, k, nil, session.Grant{}, sessionLifetime)
	if err != nil {
		return nil, err
	}
	return sessionToken{Namespace: namespace, Credentials: c, RequestID: r.ID}, nil
}

// sessionName validates and returns RoleSessionName. AWS requires the parameter, but MinIO's
// clients omit it and get the default name.
func sessionName(form url.Values, otherwise string) (string, error) {
	const known = "0123456789abcdefghijklmnopqrstuvwxyz_+=,.@-"
	name := form.Get("RoleSessionName")
	switch {
	case name == "":
		return otherwise, nil
	case len(name) < 2, len(name) > maxNameBytes, strings.Trim(strings.ToLower(name), known) != "":
		return "", webapi.Fail(validation, "RoleSessionName has 2 to 64 letters, digits and characters of _+=,.@-")
	}
	return name, nil
}

// issue creates the temporary credentials that an STS request asks for. Credentials derived from a
// session expire with that session, and have no more permissions than it has. A duration above the
// maximum is shortened instead of rejected, because MinIO's clients ask for a week. The response
// states the real expiry.
func (s *Service) issue(form url.Values, k *catalog.Key, held *session.Token, g session.Grant, last lifetime) (c credentials, err error) {
	seconds := last.normal
	if text := form.Get("DurationSeconds"); text != "" {
		if seconds, err = strconv.Atoi(text); err != nil || seconds < minSeconds {
			return c, webapi.Fail(validation, "DurationSeconds must be between %d and %d", minSeconds, last.most)
		}
		seconds = min(seconds, last.most)
	}

	g.Parent, g.Generation, g.Expires, g.Policy = k.ID, k.Generation(), s.Now().Add(time.Duration(seconds)*time.Second), form.Get("Policy")
	if utf8.RuneCountInString(g.Policy) > maxPolicy {
		return c, webapi.Fail(policyTooBig, "A session's policy has at most %d characters", maxPolicy)
	}
	if g.Policy != "" {
		d, err := webapi.SessionPolicy(k, g.Policy)
		if err != nil {
			return c, webapi.Fail(badPolicy, "%s", err)
		}
		g.Policy = d.String()
	}

	for parameter := range form {
		if strings.HasPrefix(parameter, "PolicyArns.") {
			return c, webapi.Fail(validation, "There are no managed policies: send the Policy itself.")
		}
	}

	if held != nil {
		g.User = held.User
		g.Record = held.Record
		if held.Policy != "" {
			return c, webapi.Fail(accessDenied, "Credentials with a session policy cannot be used to obtain other credentials")
		}
		if held.Expires.Before(g.Expires) {
			g.Expires = held.Expires
		}
	}

	if k.Expiration != nil && k.Expiration.Before(g.Expires) {
		g.Expires = *k.Expiration
	}
	g.Incarnation = access.Incarnation(s.View())
	made, err := session.Issue(g, k.Secret)
	return credentials{made.KeyID, made.Secret, made.Token, made.Expires.Format(time.RFC3339)}, err
}

func respond(r *httpd.Request, status int, v any) *httpd.Response {
	body, err := xml.Marshal(v)
	if err != nil {
		status, body = http.StatusInternalServerError, nil
	}
	resp := &httpd.Response{Status: status, Body: body}
	resp.Set("Content-Type", "text/xml")
	resp.Set("x-amzn-RequestId", r.ID)
	resp.Set("Cache-Control", "no-store")
	return resp
}
