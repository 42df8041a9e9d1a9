package gateway

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strconv"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/shared/cluster/forward"
)

// forwarding holds the gateway's state for the S3 requests that the web console forwards: see
// package forward. The state is set before the first request is served.
type forwarding struct {
	secret forward.Secret
	tls    bool
}

// start generates the secret that signs forwarded requests, and returns the TLS configuration of
// the S3 port. conf is nil for plain HTTP.
func (f *forwarding) start(conf *tls.Config) *tls.Config {
	f.secret = forward.NewSecret()
	f.tls = conf != nil
	if conf == nil {
		return nil
	}
	return f.secret.ServerTLS(conf)
}

// Endpoint returns the addresses at which admin processes reach this gateway. The result is valid
// once the Ready channel is closed. The parameter `local` is the host:port from which the process
// connects to NATS, or empty if the admin service runs in this process.
func (g *Gateway) Endpoint(local string) forward.Endpoint {
	hostname, _ := os.Hostname() // without a host name, other machines still try the IP address
	e := forward.Endpoint{Addrs: []string{g.addr.String()}, Hostname: hostname, TLS: g.forwarding.tls, Secret: g.forwarding.secret}
	if tcp, ok := g.addr.(*net.TCPAddr); ok && tcp.IP.IsUnspecified() {
		// The IP address comes first: the host names of pods and containers rarely resolve.
		host, _, err := net.SplitHostPort(local)
		if err != nil {
			host = "127.0.0.1"
		}
		port := strconv.Itoa(tcp.Port)
		e.Addrs = []string{net.JoinHostPort(host, port), net.JoinHostPort(hostname, port)}
	}
	return e
}

// forwardedEdge makes a forwarded request look as if the browser had sent it directly, so that
// policies and the audit log see the browser's address and protocol.
type forwardedEdge struct {
	httpd.Handler
	*forwarding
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
	client, ok := e.secret.Verify(value, r.Method, r.RawPath+"?"+r.RawQuery)
	if ok {
		r.Remote = netip.AddrPortFrom(client.Addr, 0)
		r.TLS = client.Secure
		r.TLSVersion = client.TLSVersion
	}
	return ok
}

func (e forwardedEdge) addReceipt(r *httpd.Request, resp *httpd.Response) *httpd.Response {
	if value := r.Header(forward.Header); value != "" && resp != nil {
		resp.Set(forward.Header, e.secret.Receipt(value))
	}
	return resp
}
