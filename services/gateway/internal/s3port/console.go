package s3port

import (
	"cmp"
	"net"
	"net/http"
	"net/url"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
)

// console is the location of the web console: a URL, or else a port on the request's host. The zero
// value means that there is no console.
type console struct{ port, url string }

// isolate sandboxes an S3 response if the console is served under a path of the same host. An
// uploaded page could otherwise use the console session of whoever opens it.
func (c console) isolate(r *httpd.Request, resp *httpd.Response) *httpd.Response {
	if c.url == "" {
		return resp
	}
	u, err := url.Parse(c.url)
	if err == nil && len(u.Path) > 1 && strings.EqualFold(u.Hostname(), (&url.URL{Host: r.Host}).Hostname()) {
		resp.Set("Content-Security-Policy", "sandbox allow-scripts allow-forms allow-popups allow-modals allow-downloads")
	}
	return resp
}

// redirect sends a browser that opens the S3 endpoint to the web console. For any other request,
// redirect returns nil.
func (c console) redirect(r *httpd.Request) *httpd.Response {
	if c == (console{}) || r.Method != http.MethodGet || r.RawPath != "/" || r.RawQuery != "" ||
		r.Header("Authorization") != "" || !strings.Contains(r.Header("Accept"), "text/html") {
		return nil
	}
	host := (&url.URL{Host: r.Host}).Hostname()
	to := url.URL{Scheme: "http", Host: net.JoinHostPort(host, c.port), Path: "/"}
	if r.TLS {
		to.Scheme = "https"
	}
	resp := &httpd.Response{Status: http.StatusTemporaryRedirect}
	resp.Set("Location", cmp.Or(c.url, to.String()))
	return resp
}
