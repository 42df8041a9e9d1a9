// Package site serves buckets as public static websites, selected by host name. Where AWS's
// documentation leaves the behaviour open, the package behaves like the Garage object store.
package site

import (
	"cmp"
	"context"
	"html"
	"net"
	"net/http"
	"net/url"
	"strings"
	"unicode/utf8"

	"go.opentelemetry.io/otel/attribute"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/requesttrace"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/audit"
)

// Objects reads the objects of website buckets.
type Objects interface {
	// ServeWebsiteObject responds to the GET or HEAD request r with an object, as S3's GetObject
	// would. Every object of a website bucket is public. If the object is a redirect, the response
	// has the header hdrRedirect.
	ServeWebsiteObject(ctx context.Context, r *httpd.Request, bucket, key string) (*httpd.Response, *webapi.Error)
}

// hdrRedirect is the header that holds the redirect target of an object.
const hdrRedirect = "x-amz-website-redirect-location"

// Options configures Sites.
type Options struct {
	webapi.Options
	Objects Objects
	// RootDomain, such as ".web.example.org", makes each bucket available as a subdomain. Any other
	// host name is taken as the name of a bucket.
	RootDomain string
}

// Sites implements httpd.Handler.
type Sites struct{ Options }

// New makes the handler.
func New(o Options) *Sites {
	o.Fill()
	if o.RootDomain != "" {
		o.RootDomain = "." + strings.ToLower(strings.Trim(o.RootDomain, "."))
	}
	return &Sites{o}
}

var (
	noSuchBucket     = webapi.NewCode("NoSuchBucket", http.StatusNotFound, "The specified bucket does not exist")
	noSuchSite       = webapi.NewCode("NoSuchWebsiteConfiguration", http.StatusNotFound, "The specified bucket does not have a website configuration")
	methodNotAllowed = webapi.NewCode("MethodNotAllowed", http.StatusMethodNotAllowed, "The specified method is not allowed against this resource.")
	badRequest       = webapi.NewCode("BadRequest", http.StatusBadRequest, "The request is not valid.")
	slowDown         = webapi.NewCode("SlowDown", http.StatusServiceUnavailable, "Please reduce your request rate.")
	internalError    = webapi.NewCode("InternalError", http.StatusInternalServerError, "We encountered an internal error. Please try again.")
)

// Serve implements httpd.Handler.
func (s *Sites) Serve(ctx context.Context, r *httpd.Request) *httpd.Response {
	start := s.Now()
	ctx, root := requesttrace.Begin(r.StartTiming(ctx), s.Tracer, "site", r.Method)
	resp := s.serve(ctx, r)
	inner, responded := resp.Done, r.Timing.Elapsed()
	resp.Done = func(sent int64, err error) {
		if inner != nil {
			inner(sent, err)
		}
		if err != nil {
			root.Broken(err)
			r.Aborted(err)
		}
		root.End(attribute.String("aws.request_id", r.ID), resp.Status, 0, sent)
		s.Observe(webapi.Outcome{Op: r.Method, Status: resp.Status, Out: sent, Took: s.Now().Sub(start), Responded: responded, About: s.requestInfo(r, resp), Span: root.Context()})
	}
	return resp
}

// requestInfo describes a finished request for usage accounting and logs.
func (s *Sites) requestInfo(r *httpd.Request, resp *httpd.Response) webapi.About {
	about := s.About(audit.ViaWebsite, r)
	about.BucketName = s.bucketOf(r.Host)
	about.Answer = resp.Header
	about.Length = resp.Length
	about.Writes = false
	about.Bucket = s.View().Resolve(nil, about.BucketName)
	about.Object.Key, _ = url.PathUnescape(strings.TrimPrefix(r.RawPath, "/")) // a malformed path names no object
	for _, f := range resp.Header {
		if f.Name == "x-amz-error-code" {
			about.Error = f.Value
		}
	}
	return about
}

func (s *Sites) serve(ctx context.Context, r *httpd.Request) *httpd.Response {
	view := s.View()
	name := s.bucketOf(r.Host)
	b, err := access.Decide(ctx, s.Source(), &view, func(v access.Directory) (*catalog.Bucket, error) {
		if b := v.Resolve(nil, name); b != nil {
			return b, nil
		}
		return nil, webapi.Fail(noSuchBucket, "")
	})

	switch {
	case err != nil:
		s.LogFailure(ctx, r, describe(err), err)
		return s.errorPage(r, describe(err))
	case b.Website == nil:
		return s.errorPage(r, &webapi.Error{Code: noSuchSite})
	case r.Method == http.MethodOptions:
		if err := webapi.Preflight(b, r); err != nil {
			return s.errorPage(r, describe(err))
		}
		return s.withCORS(r, b, &httpd.Response{Status: http.StatusOK})
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		return s.errorPage(r, &webapi.Error{Code: methodNotAllowed, Header: []httpd.Field{{Name: "Allow", Value: "GET, HEAD, OPTIONS"}}})
	}

	key, err := url.PathUnescape(strings.TrimPrefix(r.RawPath, "/"))
	if err != nil || !utf8.ValidString(key) || len(key) > object.MaxKeyBytes {
		return s.errorPage(r, &webapi.Error{Code: badRequest})
	}
	return s.withCORS(r, b, s.serveKey(ctx, r, b, name, key))
}

// serveKey responds with the object for key, or with a redirect or an error page.
func (s *Sites) serveKey(ctx context.Context, r *httpd.Request, b *catalog.Bucket, name, key string) *httpd.Response {
	w := b.Website
	if all := w.RedirectAll; all != nil {
		return s.redirect(r, setting.Redirect{Host: all.Host, Protocol: all.Protocol}, "", key)
	}
	if to := findRule(w, key, 0); to != nil {
		return s.redirect(r, to.To, to.KeyPrefix, key)
	}

	page := key
	if key == "" || strings.HasSuffix(key, "/") {
		page += w.IndexDocument
	}

	resp, problem := s.Objects.ServeWebsiteObject(ctx, r, name, page)
	if problem == nil {
		return followObjectRedirect(resp)
	}
	if problem.Status < http.StatusBadRequest { // 304 Not Modified
		return &httpd.Response{Status: problem.Status, Header: problem.Header}
	}
	if problem.Status == http.StatusNotFound && page == key && s.isFolder(ctx, r, w, name, key) {
		return redirectResponse(http.StatusFound, "/"+escape(key)+"/")
	}

	if to := findRule(w, key, problem.Status); to != nil {
		return s.redirect(r, to.To, to.KeyPrefix, key)
	}
	return s.errorDocument(ctx, r, w, name, problem)
}

// isFolder reports whether there is an index document below a key.
func (s *Sites) isFolder(ctx context.Context, r *httpd.Request, w *setting.Website, name, key string) bool {
	look := *r
	look.Method, look.Headers = http.MethodHead, nil
	_, problem := s.Objects.ServeWebsiteObject(ctx, &look, name, key+"/"+w.IndexDocument)
	return problem == nil
}

// errorDocument responds with the website's error document, or with the default error page if the
// website has none.
func (s *Sites) errorDocument(ctx context.Context, r *httpd.Request, w *setting.Website, name string, e *webapi.Error) *httpd.Response {
	own := w.ErrorDocument
	if own == "" || e.Status >= http.StatusInternalServerError {
		return s.errorPage(r, e)
	}
	whole := *r
	whole.Headers = nil // the request's conditions and ranges do not apply to the error document
	resp, missing := s.Objects.ServeWebsiteObject(ctx, &whole, name, own)
	if missing != nil {
		return s.errorPage(r, e)
	}
	resp.Status = e.Status
	return resp
}

// findRule returns the first routing rule that matches the object key and the HTTP error status.
// The status is 0 before the object has been read.
func findRule(w *setting.Website, key string, status int) *setting.RoutingRule {
	for i := range w.Rules {
		if r := &w.Rules[i]; r.ErrorCode == status && strings.HasPrefix(key, r.KeyPrefix) {
			return r
		}
	}
	return nil
}

// redirect responds with the given redirect from the website configuration. The parameter `prefix`
// is the key prefix that the routing rule matched.
func (s *Sites) redirect(r *httpd.Request, to setting.Redirect, prefix, key string) *httpd.Response {
	switch {
	case to.Key != nil:
		key = *to.Key
	case to.KeyPrefix != nil:
		key = *to.KeyPrefix + strings.TrimPrefix(key, prefix)
	}

	protocol := "http"
	if r.TLS || strings.EqualFold(r.Header("X-Forwarded-Proto"), "https") {
		protocol = "https"
	}

	at := cmp.Or(to.Protocol, protocol) + "://" + cmp.Or(to.Host, r.Host) + "/" + escape(key)
	if r.RawQuery != "" && to.Key == nil {
		at += "?" + r.RawQuery
	}
	return redirectResponse(cmp.Or(to.Code, http.StatusMovedPermanently), at)
}

// followObjectRedirect replaces resp with a redirect if the object has a redirect target.
func followObjectRedirect(resp *httpd.Response) *httpd.Response {
	for _, f := range resp.Header {
		if f.Name == hdrRedirect {
			if resp.Stream != nil {
				resp.Stream.Close()
			}
			return redirectResponse(http.StatusMovedPermanently, f.Value)
		}
	}
	return resp
}

func redirectResponse(status int, to string) *httpd.Response {
	resp := &httpd.Response{Status: status}
	resp.Set("Location", to)
	return resp
}

// escape encodes a key as a URL path, and keeps its slashes.
func escape(key string) string { return (&url.URL{Path: key}).EscapedPath() }

// bucketOf returns the name of the bucket that serves a host.
func (s *Sites) bucketOf(host string) string {
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	return strings.TrimSuffix(host, s.RootDomain)
}

func (s *Sites) withCORS(r *httpd.Request, b *catalog.Bucket, resp *httpd.Response) *httpd.Response {
	resp.Header = append(resp.Header, webapi.CORS(b, r)...)
	return resp
}

func describe(err error) *webapi.Error {
	return (&webapi.Table{Otherwise: internalError}).Describe(err)
}

// errorPage returns the default HTML error page. It escapes all text that may come from the client.
func (s *Sites) errorPage(r *httpd.Request, e *webapi.Error) *httpd.Response {
	title := html.EscapeString(http.StatusText(e.Status))
	resp := &httpd.Response{Status: e.Status, Header: append([]httpd.Field{}, e.Header...)}
	resp.Set("Content-Type", "text/html; charset=utf-8")
	resp.Set("x-amz-request-id", r.ID)
	resp.Set("x-amz-error-code", e.Name)
	resp.Set("x-amz-error-message", e.Message)
	text := []byte("<!DOCTYPE html>\n<html><head><title>" + title + "</title></head>\n<body><h1>" + title + "</h1>\n<ul><li>Code: " +
		html.EscapeString(e.Name) + "</li><li>Message: " + html.EscapeString(e.Text()) + "</li><li>RequestId: " + r.ID + "</li></ul></body></html>\n")
	if r.Method == http.MethodHead {
		resp.Length = int64(len(text))
	} else {
		resp.Body = text
	}
	return resp
}

// Expect implements httpd.Handler. Websites accept no request bodies.
func (s *Sites) Expect(_ context.Context, r *httpd.Request) *httpd.Response {
	return s.errorPage(r, &webapi.Error{Code: methodNotAllowed})
}

// Fail implements httpd.Handler.
func (s *Sites) Fail(r *httpd.Request, p httpd.Problem) *httpd.Response {
	codes := map[httpd.Problem]webapi.Code{httpd.Overloaded: slowDown, httpd.Panicked: internalError, httpd.MethodUnknown: methodNotAllowed}
	return s.errorPage(r, &webapi.Error{Code: cmp.Or(codes[p], badRequest)})
}
