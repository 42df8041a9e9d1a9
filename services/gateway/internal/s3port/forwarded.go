package s3port

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/netip"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/shared/cluster/forward"
)

// Forwarding holds the gateway's state for the S3 requests that the web console forwards: see
// package forward. The state is set before the first request is served.
type Forwarding struct {
	Secret forward.Secret
	TLS    bool
}

// Start generates the secret that signs forwarded requests, and returns the TLS configuration of
// the S3 port. conf is nil for plain HTTP.
func (f *Forwarding) Start(conf *tls.Config) *tls.Config {
	f.Secret = forward.NewSecret()
	f.TLS = conf != nil
	if conf == nil {
		return nil
	}
	return f.Secret.ServerTLS(conf)
}

// forwardedEdge makes a forwarded request look as if the browser had sent it directly, so that
// policies and the audit log see the browser's address and protocol.
type forwardedEdge struct {
	httpd.Handler
	*Forwarding
}

// Serve implements httpd.Handler.
func (e forwardedEdge) Serve(ctx context.Context, r *httpd.Request) *httpd.Response {
	if !e.restoreClient(r) {
		return &httpd.Response{Status: http.StatusForbidden}
	}
	return e.addReceipt(r, e.Handler.Serve(ctx, r))
}

// Expect implements httpd.Handler.
func (e forwardedEdge) Expect(ctx context.Context, r *httpd.Request) *httpd.Response {
	if !e.restoreClient(r) {
		return &httpd.Response{Status: http.StatusForbidden}
	}
	return e.addReceipt(r, e.Handler.Expect(ctx, r))
}

// restoreClient returns false if the request claims to be forwarded without a valid signature.
func (e forwardedEdge) restoreClient(r *httpd.Request) bool {
	value := r.Header(forward.Header)
	if value == "" {
		return true
	}
	client, ok := e.Secret.Verify(value, r.Method, r.RawPath+"?"+r.RawQuery)
	if ok {
		r.Remote = netip.AddrPortFrom(client.Addr, 0)
		r.TLS = client.Secure
		r.TLSVersion = client.TLSVersion
	}
	return ok
}

func (e forwardedEdge) addReceipt(r *httpd.Request, resp *httpd.Response) *httpd.Response {
	if value := r.Header(forward.Header); value != "" && resp != nil {
		resp.Set(forward.Header, e.Secret.Receipt(value))
	}
	return resp
}
