// Package webapi is what the web APIs of the gateway have in common: what they are
// built of, what they tell of a request, and how an error becomes one that clients
// know.
package webapi

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"hangar.example/hangar.git/internal/failednodes"
	"hangar.example/hangar.git/services/gateway/internal/fairshare"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/requesttrace"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/services/internal/session"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
)

// Outcome is what one request came to, for metrics, usage and logs.
type Outcome struct {
	Op     string
	Status int
	// In and Out count body bytes.
	In, Out int64
	// Took is the duration of the request, and Responded its part before the response began; 0 if
	// that is unknown.
	Took, Responded time.Duration
	// Request is what was asked; nil where nobody may be told of it.
	Request *httpd.Request
	About   About
	// Span is the root span of the request; zero without tracing.
	Span trace.SpanContext
}

// Waits reports whether the operation waits for changes, so that its duration is no latency.
func (o *Outcome) Waits() bool {
	return strings.HasPrefix(o.Op, "Poll") || strings.HasPrefix(o.Op, "Listen")
}

// Options is what every API is built of. View is needed.
type Options struct {
	// View returns the control state as this process knows it, Await waits for a
	// newer one, and Fresh for the newest: see access.Source.
	View  func() access.Directory
	Await func(context.Context, catalog.Revision) error
	Fresh func(context.Context) error
	// TrustedProxies are believed about where requests came from.
	TrustedProxies []netip.Prefix
	// TLSVersionHeader is where they say which version of TLS the client spoke; empty if they
	// do not.
	TLSVersionHeader string
	// BehindTLS says that all requests come through something that ends TLS.
	BehindTLS bool
	// Region is what clients are told that the cluster is in. They may sign for any.
	Region string
	Log    *slog.Logger
	Tracer trace.Tracer
	// TraceNames has traces say which bucket and keys a request was about.
	TraceNames bool
	// Observe, when set, is told of each request once its response was sent.
	Observe func(Outcome)
	// Used is the same as in access.Source.
	Used func(keyID string, generation int64)
	// Now is the clock; nil means time.Now.
	Now func() time.Time

	// limits are the policies of temporary keys that were used last, by their text: they come
	// with each request.
	limits *lru.Cache[string, *policy.Document]
	// tokens caches parsed session tokens with a valid signature, by their text. Expiry, revocation
	// and the parent key's secrets are checked again for every request.
	tokens *lru.Cache[string, *session.Token]
}

// cachedTokens bounds the cache of session tokens to about 10 MiB.
const cachedTokens = 1024

// mostLimits policies of temporary keys are remembered.
const mostLimits = 128

// Fill sets what is left out.
func (o *Options) Fill() {
	o.limits, _ = lru.New[string, *policy.Document](mostLimits) // which only fails for a size of nothing
	o.tokens, _ = lru.New[string, *session.Token](cachedTokens) // the size is positive
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Tracer == nil {
		o.Tracer = noop.NewTracerProvider().Tracer("")
	}
	if o.Observe == nil {
		o.Observe = func(Outcome) {}
	}
}

// Verifier checks signatures for a service. Fill comes first.
func (o *Options) Verifier(service string) sigv4.Verifier {
	return sigv4.Verifier{Service: service, Now: o.Now, Secret: o.secret, Former: o.former, Session: o.session}
}

// session returns the secret of a temporary access key.
func (o *Options) session(keyID, token string) (string, error) {
	t, origin, err := o.readSession(token)
	if err != nil {
		return "", err
	}
	id, secret, ok := t.Verify(origin.Text)
	switch {
	case !ok || id != keyID:
		return "", fault.Wrap(fault.Invalid, sigv4.ErrInvalidToken, "")
	case t.Expired(o.Now()):
		return "", fault.Wrap(fault.Invalid, sigv4.ErrExpiredToken, "")
	}
	return secret, nil
}

func (o *Options) secret(keyID string) (string, error) {
	k, err := access.Key(o.View(), keyID, o.Now())
	if err != nil {
		return "", err
	}
	if v, ok := o.View().(*control.View); ok && control.Unopened(k.Secret) {
		return "", v.CheckSecret(k.Secret)
	}
	return k.Secret, nil
}

func (o *Options) former(keyID string) string {
	k, err := access.Key(o.View(), keyID, o.Now())
	if err != nil {
		return ""
	}
	former := k.FormerAt(o.Now())
	if former == nil {
		return ""
	}
	return former.Secret
}

// readSession verifies a session token, and returns the secret from which it was derived.
func (o *Options) readSession(token string) (*session.Token, catalog.Secret, error) {
	invalid := func(reason string) (*session.Token, catalog.Secret, error) {
		return nil, catalog.Secret{}, access.WithReason(fault.Wrap(fault.Invalid, sigv4.ErrInvalidToken, ""), reason)
	}
	t, cached := o.tokens.Get(token)
	if !cached {
		token = strings.Clone(token) // the cache must not retain the request's memory
		var err error
		if t, err = session.Read(token); err != nil {
			return invalid("the session token is malformed")
		}
	}
	if t.Incarnation != access.Incarnation(o.View()) {
		return invalid("the temporary credentials were issued before the last restore")
	}
	parent, err := access.Key(o.View(), t.Parent, o.Now())
	if err == nil {
		err = t.Record.Check(o.View(), o.Now())
	}
	if err != nil {
		return invalid("temporary credentials: " + access.Reason(err))
	}
	// A service account has no sessions: its holder could forge one without its limits.
	if origin, ok := t.Origin(parent, o.Now()); ok && parent.Parent == "" {
		if !cached {
			t.Memoize(origin.Text)
			o.tokens.Add(token, t)
		}
		return t, origin, nil
	}
	return invalid("the session token is not signed with a valid secret of the access key " + parent.ID)
}

// Who turns who signed a request into who asks. What a session may do at most stands in
// its token.
func (o *Options) Who(id *sigv4.Identity) (who access.Who, err error) {
	who.KeyID, who.Secret = id.KeyID, id.Secret
	if id.Token == "" {
		if k, unknown := access.Key(o.View(), id.KeyID, o.Now()); unknown == nil && k.Parent != "" {
			who = access.Who{KeyID: k.Parent, Child: access.Child{ID: k.ID, Secret: id.Secret}}
		}
		return who, nil
	}
	t, origin, err := o.readSession(id.Token)
	if err != nil {
		return who, err
	}
	who.KeyID, who.Secret, who.Until = t.Parent, origin.Text, t.Expires
	who.Person = t.Record
	if t.Policy != "" {
		who.Limit, err = o.limit(o.View().Key(t.Parent), t.Policy)
	}
	return who, err
}

// SessionPolicy reads the policy of temporary credentials of parent. For MinIO's users it has
// MinIO's meaning.
func SessionPolicy(parent *catalog.Key, text string) (*policy.Document, error) {
	if access.UserOfMinIO(parent) {
		return policy.SessionOfMinIO([]byte(text))
	}
	return policy.ForKey([]byte(text))
}

// limit is SessionPolicy with a cache.
func (o *Options) limit(parent *catalog.Key, text string) (*policy.Document, error) {
	if d, ok := o.limits.Get(text); ok && d.MinIO() == access.UserOfMinIO(parent) {
		return d, nil
	}
	d, err := SessionPolicy(parent, text)
	if err != nil {
		return nil, fault.Wrap(fault.Denied, err, "this gateway cannot parse the session policy")
	}
	o.limits.Add(text, d)
	return d, nil
}

// Source is where admissions of requests come from.
func (o *Options) Source() access.Source {
	return access.Source{View: o.View, Await: o.Await, Fresh: o.Fresh, Used: o.Used}
}

// Identify has verify find out who signed a request, and does so again by newer
// control state than v before a key is called unknown, or its secret another one.
func (o *Options) Identify(ctx context.Context, v access.Directory, verify func() (*sigv4.Identity, error)) (*sigv4.Identity, error) {
	id, err := verify()
	if !errors.Is(err, sigv4.ErrInvalidAccessKeyID) && !errors.Is(err, sigv4.ErrSignatureDoesNotMatch) && !errors.Is(err, sigv4.ErrInvalidToken) {
		return id, err
	}
	switch newer, late := o.Source().Newer(ctx, v); {
	case late != nil:
		return nil, late
	case newer == nil:
		return id, err
	}
	return verify()
}

// LogFailure records in the log, the trace and r that a request failed with err, which the client
// receives as e. Only failures of the server are logged as errors.
func (o *Options) LogFailure(ctx context.Context, r *httpd.Request, e *Error, err error) {
	// Timeouts that progress extends also end with context.Canceled, while the client still waits.
	clientLeft := fault.Is(err, fault.Canceled) || errors.Is(err, context.Canceled) && ctx.Err() != nil

	level := slog.LevelDebug
	if e.Status >= http.StatusInternalServerError && e.Status != http.StatusNotImplemented &&
		!clientLeft && !errors.Is(err, fairshare.ErrOverShare) {
		level = slog.LevelError
	}
	attrs := []any{"request", r.ID, "method", r.Method, "code", e.Name, "status", e.Status, "remote", o.loggedRemote(r), "error", err}
	if o.RecordDenial(r, e, err); r.Denial != nil {
		attrs = append(attrs, "reason", r.Denial.Reason)
	}
	if nodes := failednodes.Of(err); len(nodes) > 0 {
		attrs = append(attrs, "failed_nodes", nodes)
	}
	r.Failure = &httpd.Failure{Answer: e, Cause: err}
	requesttrace.Fail(ctx, err, e.Status, e.Name)
	o.Log.Log(ctx, level, "request failed", attrs...)
}

// ObserveRefusal reports a request that the HTTP server answered with code, because it was malformed
// or its handler panicked.
func (o *Options) ObserveRefusal(via string, r *httpd.Request, code Code, bucket string) {
	r.Failure = &httpd.Failure{Answer: &Error{Code: code}}
	about := o.About(via, r)
	about.BucketName, about.Error = bucket, code.Name
	o.Observe(Outcome{Op: "Unknown", Status: code.Status, About: about})
}

// RecordDenial sets r.Denial if err means that authentication or authorization failed. The client
// gets e. Of several denials, the first is kept.
func (o *Options) RecordDenial(r *httpd.Request, e *Error, err error) {
	d := httpd.Denial{Reason: access.Reason(err)}
	if r.Denial != nil || d.Reason == "" && e.Status != http.StatusForbidden && !errors.Is(err, sigv4.ErrExpiredToken) && !errors.Is(err, sigv4.ErrInvalidToken) {
		return
	}
	if refusal, ok := errors.AsType[*sigv4.Refusal](err); ok {
		if id, n := refusal.Elements.Get("AWSAccessKeyId"); n > 0 {
			if k := o.View().Key(id); k != nil {
				d.ClaimedKey = k.ID
			}
			if _, unusable := access.Key(o.View(), id, o.Now()); errors.Is(err, sigv4.ErrInvalidAccessKeyID) {
				d.Reason = access.Reason(unusable)
			} else if errors.Is(err, sigv4.ErrHeadAsGet) {
				d.Reason = sigv4.ErrHeadAsGet.Error()
			} else if d.ClaimedKey != "" && errors.Is(err, sigv4.ErrSignatureDoesNotMatch) {
				d.Reason = "the signature matches no valid secret of the access key " + id + ": the secret is wrong or was rotated, or a proxy changed the request"
			}
		}
	}
	if d.Reason == "" && e.Detail == "" && e.Cause != nil {
		d.Reason = e.Text() + " (" + e.Cause.Error() + ")"
	}
	d.Reason = cmp.Or(d.Reason, e.Text())
	r.Denial = &d
}
