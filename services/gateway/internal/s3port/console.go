package s3port

import (
	"cmp"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
)

// console is the location of the web console: a URL, or else a port on the request's host. The zero
// value means that there is no console.
type console struct{ port, url string }

// isolate sandboxes an S3 response if the console is served on the same host. An uploaded page could
// otherwise use the console session of whoever opens it. sharedHosts are the hosts that the console
// itself has reported.
func (c console) isolate(r *httpd.Request, resp *httpd.Response, sharedHosts []string) *httpd.Response {
	if c.url == "" && len(sharedHosts) == 0 {
		return resp
	}
	host := (&url.URL{Host: r.Host}).Hostname()
	if slices.Contains(sharedHosts, strings.ToLower(host)) || c.isPathOn(host) {
		resp.Set("Content-Security-Policy", "sandbox allow-scripts allow-forms allow-popups allow-modals allow-downloads")
	}
	return resp
}

// isPathOn reports whether the console's configured URL is a path on a host.
func (c console) isPathOn(host string) bool {
	if c.url == "" {
		return false
	}
	u, err := url.Parse(c.url)
	return err == nil && len(u.Path) > 1 && strings.EqualFold(u.Hostname(), host)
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
