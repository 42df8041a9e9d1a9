// Package k2v is the K2V API, by the specification that Garage published: it
// turns HTTP requests into use cases of package items. Keys, buckets, rights and
// signatures are those of S3, but for the name of the service that is signed.
package k2v

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"go.opentelemetry.io/otel/attribute"

	"hangar.example/hangar.git/services/gateway/internal/content"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/items"
	"hangar.example/hangar.git/services/gateway/internal/requesttrace"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// MethodSearch is K2V's own HTTP method.
const MethodSearch = "SEARCH"

// statusGone is what a poll counts as whose client went away.
const statusGone = 499

// Headers of K2V.
const (
	hdrToken        = "X-Garage-Causality-Token"
	hdrNonMonotonic = "X-Garage-Non-Monotonic-Read"
	hdrContentType  = "Content-Type"
	hdrRequestID    = "X-Request-Id"

	typeJSON   = "application/json"
	typeBinary = "application/octet-stream"
)

// Options is what the API is built of. Items is needed.
type Options struct {
	webapi.Options

	Items *items.Service
}

// API implements httpd.Handler.
type API struct {
	Options
	verifier sigv4.Verifier
}

// New makes the API.
func New(o Options) *API {
	o.Fill()
	return &API{Options: o, verifier: o.Verifier("k2v")}
}

// call is one request on its way through the API. One goroutine.
type call struct {
	ctx     context.Context
	root    requesttrace.Root
	start   time.Time
	req     *httpd.Request
	view    access.Directory
	route   *route
	bucket  string
	key     string // partition key; empty for requests about the bucket
	query   url.Values
	headers sigv4.Headers
	id      *sigv4.Identity
	caller  *catalog.Key
	at      *catalog.Bucket
	memory  *items.Memory
	facts   *webapi.Facts
	items   *items.Session // nil until the request is authorized
	// admission is by what right the request is served; polls keep it.
	admission *access.Admission
	// stale says whether the answer may be old; nil where it must not be.
	stale *metaapi.Stale
	// used is what a batch was allowed so far.
	used map[use]bool
}

func (c *call) header(name string) (value string, ok bool) {
	v, n := c.headers.Get(name)
	return v, n > 0
}

func (c *call) name() (items.Name, error) {
	sort := c.query["sort_key"]
	if len(sort) == 0 {
		return items.Name{}, fail(invalidRequest, "The parameter sort_key is missing.")
	}
	return items.Name{Bucket: c.at.ID, Partition: c.key, Sort: sort[0]}, nil
}

// body is the content of the request, verified as it is read.
func (c *call) body(limit int64) (*content.Body, error) {
	src := content.Source{Length: c.req.ContentLength, Headers: c.headers, Identity: c.id, Limit: limit, NoMD5: true}
	if c.req.Body != nil {
		src.Reader = c.req.Body
	}
	if n := c.req.ContentLength; n >= 0 {
		limit = min(limit, n)
	}
	// As it came, decoded, in the row, and in the message that carries it.
	if err := c.memory.ReserveBody(c.ctx, 4*limit); err != nil {
		return nil, err
	}
	return content.New(src)
}

func response(r *httpd.Request, status int) *httpd.Response {
	return &httpd.Response{Status: status, Header: append(make([]httpd.Field, 0, 4), httpd.Field{Name: hdrRequestID, Value: r.ID})}
}

// Serve implements httpd.Handler.
func (a *API) Serve(ctx context.Context, r *httpd.Request) *httpd.Response {
	c := &call{req: r, start: a.Now(), view: a.View(), memory: a.Items.Memory(), admission: new(access.Admission)}
	err := c.resolve()
	op := "Unknown"
	if err == nil {
		op = c.route.op
	}
	c.ctx, c.root = a.begin(r.StartTiming(ctx), c, op)
	var resp *httpd.Response
	if err == nil {
		resp, err = a.run(c)
	}
	if err != nil {
		resp = a.answer(c.ctx, r, err)
	}
	if resp.Park != nil {
		c.memory.Release()
		return resp // it accounts for itself
	}
	resp.Header = append(resp.Header, c.cors()...)
	if webapi.SetStaleHeaders(resp, c.stale) {
		resp.Set("Cache-Control", "no-store")
	}
	out := webapi.Outcome{Op: op, Status: resp.Status, In: r.Body.Count(), About: a.about(c, err)}
	resp.Done = func(sent int64, err error) {
		c.memory.Release()
		if err != nil {
			a.Log.WarnContext(c.ctx, "response aborted", "request", r.ID, "op", op, "error", err)
			r.Aborted(err)
		}
		out.Out = sent
		a.account(c.root, r.ID, c.start, out)
	}
	return resp
}

// about describes a request for usage and logs. Its objects are partition keys.
func (a *API) about(c *call, err error) webapi.About {
	about := a.About(audit.ViaK2V, c.req)
	about.Bucket, about.BucketName, about.Object.Key = c.at, c.bucket, c.key
	about.Writes = c.route != nil && c.route.need == access.Write
	if c.caller != nil {
		about.Identity, about.Key = c.id, c.caller
	}
	if err != nil {
		about.Error = describe(err).Name
	}
	for u := range c.used {
		about.Batch = append(about.Batch, audit.Object{Key: u.partition})
	}
	slices.SortFunc(about.Batch, func(a, b audit.Object) int { return strings.Compare(a.Key, b.Key) })
	about.Batch = slices.Compact(about.Batch)
	return about
}

// account tells what a request came to.
func (a *API) account(root requesttrace.Root, id string, start time.Time, out webapi.Outcome) {
	out.Took, out.Span = a.Now().Sub(start), root.Context()
	root.SetAccessKey(out.About.AccessKeyID())
	root.End(attribute.String(attrRequestID, id), out.Status, out.In, out.Out)
	a.Observe(out)
}

// locate finds out what the path names.
func (c *call) locate() (err error) {
	bucket, key, _ := strings.Cut(strings.TrimPrefix(c.req.RawPath, "/"), "/")
	if c.bucket, err = unescape(bucket); err != nil {
		return err
	}
	c.key, err = unescape(key)
	return err
}

// resolve finds out what is asked of what.
func (c *call) resolve() (err error) {
	if err := c.locate(); err != nil {
		return err
	}
	if c.bucket == "" {
		return fail(invalidRequest, "The path names no bucket.")
	}
	if c.req.Method == http.MethodOptions {
		c.route = preflight // its query is that of the request to come
		return nil
	}
	if c.query, err = url.ParseQuery(c.req.RawQuery); err != nil {
		return fail(invalidRequest, "The query cannot be read: %v.", err)
	}
	c.headers = make(sigv4.Headers, len(c.req.Headers))
	for i, f := range c.req.Headers {
		c.headers[i] = sigv4.Header(f)
	}
	c.route, err = findRoute(c.req.Method, c.key != "", c.query)
	return err
}

func unescape(s string) (string, error) {
	out, err := url.PathUnescape(s)
	if err != nil {
		return "", fail(invalidRequest, "The path cannot be read: %v.", err)
	}
	if !utf8.ValidString(out) {
		return "", fail(invalidUTF8, "")
	}
	return out, nil
}

func (a *API) verify(c *call) (*sigv4.Identity, error) {
	return a.verifier.Verify(&sigv4.Request{
		Method: c.req.Method, RawPath: c.req.RawPath, RawQuery: c.req.RawQuery,
		Host: c.req.Host, HTTP10: !c.req.Chunks, Headers: c.headers,
	})
}

// admit checks who asks and whether they may. It reads nothing of the body.
func (a *API) admit(c *call) (err error) {
	if c.route == preflight {
		return nil // browsers do not sign it
	}
	c.id, err = a.Identify(c.ctx, c.view, func() (*sigv4.Identity, error) { return a.verify(c) })
	if err != nil {
		return err
	}
	who, err := a.Who(c.id)
	if err != nil {
		return err
	}
	if c.ctx, err = c.req.Admit(c.ctx, who.KeyID); err != nil {
		return err
	}
	if c.caller, err = c.admission.Admit(c.ctx, a.Source(), a.Now, c.view, who); err != nil {
		return err
	}
	c.facts = a.Facts(c.req, c.headers, c.id, who.KeyID)
	act := c.act(c.route.action, c.key)
	ask := access.Ask{Bucket: c.bucket, Key: act.Key, Need: act.Need, Action: act.Action, Facts: act.Facts, Each: c.route.each}
	if c.route.polls {
		ask.Also = []access.Act{c.act(readAction, c.key)}
	}
	if c.at, err = c.admission.Bucket(c.ctx, ask); err != nil {
		return err
	}
	if !c.route.each {
		c.admission.Settle()
	}
	if c.route.looks && bool(c.at.StaleReads) {
		c.stale = new(metaapi.Stale)
	}
	c.items = a.Items.Session(metaapi.Scope{Admission: c.admission, Stale: c.stale})
	return nil
}

// act is something that the operation does with the items of a partition, or with the bucket.
func (c *call) act(action, partition string) access.Act {
	return access.Act{Need: c.route.need, Action: action, Key: partition, Facts: c.facts.Of}
}

// use is what a batch does with a partition.
type use struct{ action, partition string }

// mayUse asks for a right on one partition of a batch, once.
func (c *call) mayUse(action, partition string) error {
	u := use{action, partition}
	if c.used[u] {
		return nil
	}
	if err := c.admission.Object(c.ctx, c.act(action, partition)); err != nil {
		return err
	}
	if c.used == nil {
		c.used = map[use]bool{}
	}
	c.used[u] = true
	return nil
}

func (a *API) run(c *call) (*httpd.Response, error) {
	if err := a.admit(c); err != nil {
		return nil, err
	}
	if v, ok := c.header(hdrNonMonotonic); ok && v != "true" && v != "false" {
		// All reads are monotonic here: what is asked for makes no difference.
		return nil, fail(invalidNonMonotonic, "%s must be true or false, not %q.", hdrNonMonotonic, v)
	}
	return c.route.serve(a, c)
}

// Expect implements httpd.Handler: it spares a client the upload that would be
// refused from its headers.
func (a *API) Expect(ctx context.Context, r *httpd.Request) *httpd.Response {
	c := &call{ctx: ctx, req: r, view: a.View(), admission: new(access.Admission)}
	op, err := "Unknown", c.resolve()
	if err == nil {
		op, err = c.route.op, a.admit(c)
	}
	if err == nil {
		return nil
	}
	ctx, root := a.begin(ctx, c, op) // Serve traces a request that is accepted
	resp := a.answer(ctx, r, err)
	a.account(root, r.ID, a.Now(), webapi.Outcome{Op: op, Status: resp.Status, About: a.about(c, err)})
	return resp
}

// Fail implements httpd.Handler.
func (a *API) Fail(r *httpd.Request, p httpd.Problem) *httpd.Response {
	c := &call{req: r, view: a.View()}
	_ = c.locate() // what names no bucket has no rules
	resp := a.errorResponse(r, &webapi.Error{Code: problems[p]})
	requesttrace.Refused(a.Tracer, "k2v", attribute.String(attrRequestID, r.ID), resp.Status, problems[p].Name)
	a.ObserveRefusal(audit.ViaK2V, r, problems[p], c.bucket)
	resp.Header = append(resp.Header, c.cors()...)
	return resp
}

// answer words err for the client and logs it: the one place that does.
func (a *API) answer(ctx context.Context, r *httpd.Request, err error) *httpd.Response {
	e := describe(err)
	a.LogFailure(ctx, r, e, err)
	return a.errorResponse(r, e)
}
