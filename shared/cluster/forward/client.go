package forward

import (
	"context"
	"crypto/hmac"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"time"

	"hangar.example/hangar.git/internal/host"
)

const (
	dialTimeout      = 3 * time.Second
	handshakeTimeout = 15 * time.Second
	// stallTimeout is how long a forwarded request may transfer no bytes in either direction before
	// it fails.
	stallTimeout = 2 * time.Minute
)

// Conn is a connection to a gateway, for one request.
type Conn struct {
	conn   net.Conn
	secret Secret
}

// Dial connects to the first address of e that accepts the connection.
func (e Endpoint) Dial(ctx context.Context) (*Conn, error) { return e.DialFrom(ctx, host.Host{}) }

// DialFrom is Dial over the network of the given host.
func (e Endpoint) DialFrom(ctx context.Context, from host.Host) (*Conn, error) {
	hostname, err := os.Hostname()
	if err != nil {
		return nil, err
	}

	err = fmt.Errorf("the gateway on %s listens only on loopback", e.Hostname)
	for _, addr := range e.Addrs {
		if ip, notIP := netip.ParseAddrPort(addr); notIP == nil && ip.Addr().IsLoopback() && e.Hostname != hostname {
			continue
		}
		var conn net.Conn
		if conn, err = e.dial(ctx, from, addr); err == nil {
			return &Conn{stallConn{conn}, e.Secret}, nil
		}
	}
	return nil, err
}

func (e Endpoint) dial(ctx context.Context, from host.Host, addr string) (net.Conn, error) {
	connecting, stop := context.WithTimeout(ctx, dialTimeout)
	defer stop()
	conn, err := from.Dial(connecting, addr)
	if err != nil || !e.TLS {
		return conn, err
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	secure := tls.Client(conn, e.Secret.clientTLS())
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("TLS with %s: %w", addr, err), conn.Close())
	}
	return secure, nil
}

// Do sends the request r on behalf of a browser. The URL of r must begin with "http://" and the
// constant Host. Do follows no redirects. The connection is closed when the response body is
// closed, or when Do fails.
func (c *Conn) Do(r *http.Request, client Client) (*http.Response, error) {
	return c.send(r, c.secret.Sign(client, r.Method, r.URL.RequestURI()))
}

func (c *Conn) send(r *http.Request, signed string) (*http.Response, error) {
	r.Header.Set(Header, signed)
	transport := &http.Transport{
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return c.conn, nil },
		DisableKeepAlives: true, DisableCompression: true, ExpectContinueTimeout: stallTimeout,
	}
	resp, err := transport.RoundTrip(r)
	if err != nil {
		_ = c.conn.Close() // the transport has usually closed the connection already
		return nil, err
	}
	if !hmac.Equal([]byte(resp.Header.Get(Header)), []byte(c.secret.Receipt(signed))) {
		return nil, errors.Join(fmt.Errorf("the response of %s is not from the announced gateway", c.conn.RemoteAddr()), resp.Body.Close())
	}
	return resp, nil
}

// stallConn extends the read and write deadlines whenever it reads or writes.
type stallConn struct{ net.Conn }

func (c stallConn) Read(p []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(stallTimeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

func (c stallConn) Write(p []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(stallTimeout)); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}
