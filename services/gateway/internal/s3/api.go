// Package s3 is the S3 API: it turns HTTP requests into use cases of package
// objects and their results into what S3 clients expect. Each operation is one
// small function; a table finds it, one other table words every error.
package s3

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"go.opentelemetry.io/otel/attribute"

	"hangar.example/hangar.git/internal/failednodes"
	"hangar.example/hangar.git/internal/multibuffer"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/requesttrace"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/gateway/internal/watch"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/replication"
)

// Limits of S3, in bytes.
const (
	maxPutBytes     = 5 << 30
	maxXMLBytes     = 1 << 20
	maxLongXMLBytes = 4 << 20 // of 10,000 parts with checksums, or 1000 keys to delete
)

// Options is what the API is built of. Store and Buckets are needed.
type Options struct {
	webapi.Options

	Store   objects.Provider
	Buckets adminapi.Buckets
	// Owner is the id that stands for whoever owns everything.
	Owner string
	// RootDomain, such as ".s3.example.org", enables virtual-hosted requests.
	RootDomain string
	// SignatureV2 takes signatures of version 2 as well.
	SignatureV2 bool
	// DisksEncrypted says that everything is stored on encrypted disks.
	DisksEncrypted bool
	// Unsealed says why new objects are not encrypted with keys of Hangar; it returns nil
	// if they are. A nil func is for a gateway without such keys.
	Unsealed func() error
	// ACLs says that access control lists count in new buckets, unless the client wants
	// otherwise.
	ACLs bool
	// IgnoreACLs says that new buckets take such lists, which let nobody in.
	IgnoreACLs bool
	// Lenient accepts harmless mistakes that MinIO accepts and AWS refuses: see lenient.go.
	Lenient bool
	// MinIO gives MinIO's users its behaviour where that conflicts with AWS's: see expectsMinIO.
	MinIO bool
	// DenyScope is recorded with the first Deny for "*" that a user of MinIO sets on a bucket. The
	// default is policy.DenyExceptRoot.
	DenyScope policy.DenyScope
	// Space is needed with MinIO. It returns nil if the free space is unknown.
	Space func(context.Context, *catalog.Bucket) (*Space, error)
	// CORSOrigins are those whose pages may use buckets without CORS rules.
	CORSOrigins []string
	// Watch tells clients of changes as they happen; nil: nobody can watch.
	Watch *watch.Hub
	// Replication is asked only about buckets that have targets.
	Replication ReplicationStatus
	// Progress says how far a version is on its way to other stores; nil: no client is told.
	Progress func(context.Context, metaapi.Scope, *catalog.Bucket, *objects.Info) replication.Progress
	// Erasures is used only for buckets that have replication targets.
	Erasures Erasures
}

// API implements httpd.Handler.
type API struct {
	Options
	verifier sigv4.Verifier
	batcher  multibuffer.Batcher
	// shared stands for buckets without CORS rules; nil if no page may use them.
	shared *catalog.Bucket
}

// New makes the API.
func New(o Options) *API {
	o.Fill()
	if o.RootDomain != "" {
		o.RootDomain = "." + strings.ToLower(strings.Trim(o.RootDomain, "."))
	}
	a := &API{Options: o, verifier: o.Verifier("s3")}
	a.verifier.Version2 = o.SignatureV2
	a.verifier.OptionalHash = o.MinIO
	a.shared = sharedWith(o.CORSOrigins)
	return a
}

// exchange is a request and how far it has come, for the answer: any step may refuse.
// Handlers get one of its parts, and so only what is known by then.
type exchange struct {
	*request
	// caller is nil until it is known who asks.
	caller *caller
	// call is nil until the caller was let into a bucket.
	call *call
}

func (a *API) exchange(ctx context.Context, r *httpd.Request) *exchange {
	return &exchange{request: &request{ctx: ctx, req: r, view: a.View(), lenient: a.Lenient}}
}

// named is the bucket that the request names, also for a caller who was not let in; nil
// if there is none.
func (x *exchange) named() *catalog.Bucket {
	switch {
	case x.call != nil:
		return x.call.bucket
	case x.view == nil:
		return nil
	case x.caller != nil:
		return x.view.Resolve(x.caller.key, x.at.bucket)
	}
	return x.view.Resolve(nil, x.at.bucket)
}

// Serve implements httpd.Handler.
func (a *API) Serve(ctx context.Context, r *httpd.Request) *httpd.Response {
	start := a.Now()
	x := a.exchange(ctx, r)
	routed := x.resolve(a.RootDomain)
	op := "Unknown"
	if routed == nil {
		op = x.route.op
	}
	ctx, root := a.begin(r.StartTiming(ctx), x.request, op)
	x.ctx = ctx
	resp, err := (*httpd.Response)(nil), routed
	if err == nil {
		resp, err = a.run(x)
	}
	if err != nil {
		resp = a.answer(x, err)
		x.delayLastRetry(a.Now().Sub(start))
	}
	a.setCommonHeaders(x, resp)
	a.share(x, resp)
	status, responded := resp.Status, r.Timing.Elapsed()
	resp.Done = func(sent int64, err error) {
		out := webapi.Outcome{Op: op, Status: status, Out: sent, Took: a.Now().Sub(start), Request: r, About: a.requestInfo(x, resp), Span: root.Context()}
		out.In, out.Responded = r.Body.Count(), responded
		if err != nil {
			a.Log.WarnContext(ctx, "response aborted", "request", r.ID, "op", op, "sent", sent, "error", err, "failed_nodes", failednodes.Of(err))
			root.Broken(err)
			r.Aborted(err)
		}
		root.SetAccessKey(out.About.AccessKeyID())
		root.End(attribute.String("aws.request_id", r.ID), out.Status, out.In, out.Out)
		a.Observe(out)
	}
	return resp
}

func (a *API) run(x *exchange) (*httpd.Response, error) {
	if x.route.unsigned != nil {
		return x.route.unsigned(a, x)
	}
	if err := a.admit(x); err != nil {
		return nil, err
	}
	if x.req.Method != http.MethodGet && x.req.Method != http.MethodHead && x.at.scope() == onBucket {
		x.ctx = a.OnBehalf(x.ctx, x.req, x.route.op, x.caller.identity)
	}
	if x.route.need == access.Known {
		return x.route.service(a, x.caller)
	}
	return x.route.serve(a, x.call)
}

// setCommonHeaders adds the headers that S3 sends with any answer about a bucket, or about the
// content of an object.
func (a *API) setCommonHeaders(x *exchange, resp *httpd.Response) {
	if x.at.scope() == onBucket {
		// Programs ask for the region unsigned, or signed for another region.
		resp.Set(hdrBucketRegion, a.regionOf(x.named()))
	}
	if x.call == nil {
		return
	}
	if x.route.encrypted && resp.Status < http.StatusMultipleChoices {
		a.setEncryptionHeaders(x.call, resp)
	}
	x.call.setStaleHeaders(resp)
}

// judgedByBody are the operations whose policies may ask for what is in the body.
var judgedByBody = []string{putTagging, putRetention, putHold, "PutObjectAcl", "PutBucketAcl", "CreateBucket"}

// Expect implements httpd.Handler: it spares a client the upload that would be
// refused from its headers.
func (a *API) Expect(ctx context.Context, r *httpd.Request) *httpd.Response {
	x := a.exchange(ctx, r)
	err := x.resolve(a.RootDomain)
	if err == nil && x.route.unsigned == nil && !slices.Contains(judgedByBody, x.route.op) {
		err = a.admit(x)
	}
	if err == nil {
		return nil
	}
	ctx, root := a.begin(ctx, x.request, x.operation()) // Serve traces an upload that is accepted
	x.ctx = ctx
	resp := a.answer(x, err)
	about := a.requestInfo(x, resp)
	root.SetAccessKey(about.AccessKeyID())
	root.End(attribute.String("aws.request_id", r.ID), resp.Status, 0, 0)
	a.Observe(webapi.Outcome{Op: x.operation(), Status: resp.Status, Request: r, About: about, Span: root.Context()})
	return resp
}

// Fail implements httpd.Handler.
func (a *API) Fail(r *httpd.Request, p httpd.Problem) *httpd.Response {
	x := a.exchange(context.Background(), r)
	x.at, _ = locate(r.Host, r.RawPath, a.RootDomain) // a path that names no bucket has no rules
	resp := errorResponse(r, &webapi.Error{Code: problems[p]})
	requesttrace.Refused(a.Tracer, "s3", attribute.String("aws.request_id", r.ID), resp.Status, problems[p].Name)
	a.ObserveRefusal(audit.ViaS3, r, problems[p], x.at.bucket)
	a.share(x, resp)
	return resp
}

// answer words err for the client and logs it: the one place that does.
func (a *API) answer(x *exchange, err error) *httpd.Response {
	e := describe(err)
	if x.call != nil && x.call.hidesNoSuchKey(e) {
		e, err = describe(fail(accessDenied, "")), denied(missingHidden)
	}
	a.LogFailure(x.ctx, x.req, e, err)
	if x.call != nil {
		x.call.explainPartialObject(e)
	}
	x.addErrorDetails(e, err)
	a.addVirtualHostHint(x, e)
	x.refusal = e.Name
	return errorResponse(x.req, e)
}
