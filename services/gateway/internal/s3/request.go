package s3

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/internal/access"
)

// request is a parsed and routed request that has not been authenticated. A request is not safe for
// concurrent use.
type request struct {
	ctx     context.Context
	req     *httpd.Request
	route   *route
	at      target
	query   values
	headers sigv4.Headers
	lenient bool // see Options.Lenient
	// view is the snapshot of the control state that authorizes the request.
	view access.Directory
	// For logs: the objects named in the body, and the error code sent to the client.
	batch   auditBatch
	refusal string
}

// resolve finds the operation, and the bucket and object that the request names.
func (r *request) resolve(rootDomain string) (err error) {
	if r.at, err = locate(r.req.Host, r.req.RawPath, rootDomain); err != nil {
		return err
	}
	if r.req.Method == http.MethodOptions {
		r.route = preflight // the query belongs to the actual request that follows
		return nil
	}
	if r.query, err = parseQuery(r.req.RawQuery); err != nil {
		return err
	}

	if r.lenient {
		r.query = standardQuery(r.query)
	}
	r.headers = headersOf(r.req)

	// An empty header counts too, so that a malformed copy does not create an empty object.
	_, sources := r.headers.Get(hdrCopySource)
	copySource := sources > 0 ||
		slices.ContainsFunc(r.query, func(p value) bool { return strings.EqualFold(p.name, hdrCopySource) })
	if r.route, err = findRoute(r.req.Method, r.at.scope(), r.query, copySource); err != nil {
		return err
	}
	r.query, err = r.query.meant(r.route)
	return err
}

// headersOf converts the headers of r, with spare capacity for headers that are passed in the
// query.
func headersOf(r *httpd.Request) sigv4.Headers {
	headers := make(sigv4.Headers, len(r.Headers), len(r.Headers)+4)
	for i, f := range r.Headers {
		headers[i] = sigv4.Header(f)
	}
	return headers
}

// header returns the value of the first header with the given name.
func (r *request) header(name string) string {
	v, _ := r.headers.Get(name)
	return v
}

// response returns a response with capacity for n more header fields.
func (r *request) response(status, n int) *httpd.Response {
	return &httpd.Response{Status: status, Header: idHeaders(r.req, n)}
}

// fullURL returns the URL that the request was sent to, without its query.
func (r *request) fullURL() string {
	scheme := "http://"
	if r.req.TLS || r.req.Header("X-Forwarded-Proto") == "https" {
		scheme = "https://"
	}
	return scheme + r.req.Host + r.req.RawPath
}

// checkOverrides rejects response-* parameters with characters outside ISO-8859-1, as AWS does.
// File names are exempt, because browsers read them as UTF-8.
func (r *request) checkOverrides() error {
	for _, p := range r.query {
		if r.lenient || p.name == "response-content-disposition" {
			continue
		}
		if strings.HasPrefix(p.name, "response-") && strings.ContainsFunc(p.value, func(c rune) bool { return c > unicode.MaxLatin1 }) {
			return badArgument(p.name, p.value, "Header value cannot be represented using ISO-8859-1.")
		}
	}
	return nil
}

// checkVersion rejects a malformed versionId parameter.
func (r *request) checkVersion() error {
	if v, ok := r.query.lookup("versionId"); ok {
		return validVersion(v)
	}
	return nil
}

func validVersion(v string) error {
	if v == "" {
		return badArgument("versionId", v, "Version id cannot be the empty string")
	}
	return objects.CheckVersion(v)
}
